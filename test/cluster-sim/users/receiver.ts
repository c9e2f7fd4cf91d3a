/** The receiver of the watch. It remembers what it was told, and compares that with the services. */
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { outside, watchForMs } from '../cluster/config.ts'
import type { Host } from '../cluster/host.ts'
import type { Run } from '../run.ts'
import { services, type Instance, type Service } from '../truth/instance.ts'
import { saysAllIsWell } from './overview.ts'

interface Message {
  readonly ID: string
  readonly Event: string
  readonly Title: string
  readonly Time: string
  readonly Services: readonly { readonly Name: string; readonly Healthy: number }[]
  readonly Checks: readonly Record<'Node' | 'ServiceID' | 'ServiceName' | 'CheckID', string>[]
}

/** `for`, the wait for rows with the same cause, and an election that restarts both. */
const announceMs = 4 * watchForMs + 5_000

/** Whatever is disturbed, a node has failed or a condition has reached the leader by then. */
const noticedMs = 75_000

type State = 'out' | 'up' | 'well' | 'uncertain'
type Told = 'out' | 'up' | 'flapping'

export class Receiver {
  /** How many faults make it answer with status 503. */
  faults = 0
  /** How long it takes to answer. */
  delayMs = 0
  /** Called for each service that a message names. */
  onMessage: ((service: string, healthy: number, isAlarm: boolean) => void) | undefined
  readonly #run: Run
  readonly #ids = new Set<string>()
  /** The service of each open row. */
  readonly #open = new Map<string, string>()
  readonly #lastTold = new Map<
    string,
    { readonly told: Told; readonly healthy: number; readonly title: string; readonly atMs: number }
  >()
  readonly #states = new Map<Service, { readonly state: State; readonly sinceMs: number }>()
  /** When each service had last been up for long enough that a new outage needs a new message. */
  readonly #upMs = new Map<Service, number>()
  /** The `Time` of the last message about each service. */
  readonly #times = new Map<string, string>()
  /** When each service was last seen to flap. */
  readonly #flappedMs = new Map<Service, number>()
  /** All messages about earlier times have arrived. */
  #informedMs = -Infinity
  /** Their present outage may have been announced before the state that the servers went back to. */
  readonly #forgotten = new Set<Service>()

  constructor(run: Run) {
    this.#run = run
    createServer((request, response) => {
      const answer = (body: string): void => {
        if (this.faults === 0) this.#hear(JSON.parse(body) as Message)
        response.writeHead(this.faults === 0 ? 200 : 503)
        setTimeout(() => response.end(), this.delayMs)
      }
      text(request).then(answer, () => {})
    }).listen(outside.receiverPort, outside.address)
    run.every(1_000, () => this.#look())
    run.every(5_000, () => void this.#openOverview())
  }

  /** Servers that start from an earlier state do not know what was announced, so the operator closes all alarms. */
  forget(): void {
    this.#open.clear()
    this.#lastTold.clear()
    for (const service of services) this.#forgotten.add(service)
  }

  /** The service was in a restart loop from then until now. */
  async expectAlarm(service: Service, sinceMs: number): Promise<void> {
    const { world, disruptions } = this.#run
    await world.sleep(announceMs)
    const forMs = world.nowMs - sinceMs
    const isCalm = disruptions.isEverythingCalm(forMs) && disruptions.isCalm('receiver', forMs)
    const isHeard =
      [...this.#open.values()].includes(service) || (this.#lastTold.get(service)?.atMs ?? 0) > sinceMs
    if (isCalm && !isHeard)
      this.#run.fail(
        'outage-announced',
        `no message names the restart loop of ${service}`,
        this.#hostsOf(service),
      )
  }

  /** The servers have started from a backup in which the service was healthy, and none of its hosts will return. */
  async expectLoss(service: Service): Promise<void> {
    const { world, disruptions } = this.#run
    const count = this.#instancesOf(service).length
    await world.sleep(noticedMs + announceMs)
    const isCalm = disruptions.isQuiet(noticedMs) && disruptions.isCalm('receiver', noticedMs)
    const isUntouched = this.#instancesOf(service).length === count && !this.#run.hasHappened('force-leave')
    if (isCalm && isUntouched && !this.#lastTold.has(service))
      this.#run.fail('outage-announced', `no message names the loss of ${service}`, this.#hostsOf(service))
  }

  #hear({ ID, Event, Title, Time, Services, Checks }: Message): void {
    // The watch has no `repeat`, so each reminder says that a service is back.
    if (this.#ids.has(ID) || !['failure', 'gone', 'flapping', 'recovery', 'reminder'].includes(Event)) return
    this.#ids.add(ID)
    this.#run.tell(`the receiver hears "${Title}"`)
    for (const { Node, ServiceID, ServiceName, CheckID } of Checks) {
      const row = [Node, ServiceID, ServiceName, CheckID].join('/')
      if (Event === 'recovery') this.#open.delete(row)
      else this.#open.set(row, ServiceName)
    }
    const { disruptions, settings } = this.#run
    if (settings.expectsNoMessage) this.#run.fail('true-message', `"${Title}" comes without a cause`)
    const isCondition = Checks.some(({ CheckID }) => CheckID.startsWith('_condition:'))
    const isCalm =
      disruptions.isEverythingCalm(120_000) &&
      disruptions.count(['wan', 'gossip'], this.#run.world.nowMs - 120_000) === 0
    if (isCondition && Event === 'failure' && isCalm)
      this.#run.fail('true-message', `"${Title}" comes although nothing was disturbed`, [])
    for (const { Name, Healthy } of Services) {
      if (
        Time < (this.#times.get(Name) ?? '') &&
        !this.#run.hasHappened('clock-jump') &&
        this.#run.backups.rewoundMs < 0
      )
        this.#run.fail('in-order', `"${Title}" of ${Time} comes after a message of ${this.#times.get(Name)}`)
      this.#times.set(Name, Time)
      const isAlarm = Event !== 'recovery' && Event !== 'reminder'
      this.onMessage?.(Name, Healthy, isAlarm)
      this.#lastTold.set(Name, {
        told: Event === 'flapping' ? Event : Healthy === 0 ? 'out' : 'up',
        healthy: Healthy,
        title: Title,
        atMs: this.#run.world.nowMs,
      })
      // A service is gone, or flaps, because of earlier failures.
      const sinceMs = Event === 'gone' || Event === 'flapping' ? -Infinity : this.#informedMs
      const past = this.#instancesOf(Name).flatMap(({ fact }) => fact.since(sinceMs))
      const isUntrue = isAlarm ? !past.includes('failing') : Healthy > 0 && !past.includes('healthy')
      if (isUntrue && past.length > 0)
        this.#run.fail('true-message', `"${Title}" is not true of ${Name}`, this.#hostsOf(Name))
    }
  }

  #look(): void {
    const { world, disruptions, cluster } = this.#run
    // A leader with a wrong clock or a slow disk may be late, and need not hand over.
    const isHeard = disruptions.isCalm('receiver', announceMs) && disruptions.hasQuorum('east', announceMs)
    if (isHeard && cluster.voters('east').every((server) => disruptions.isCalm(server, announceMs)))
      this.#informedMs = world.nowMs - 2 * announceMs
    for (const service of services) {
      const state = this.#stateOf(service)
      const known = this.#states.get(service)
      if (known?.state !== state) this.#states.set(service, { state, sinceMs: world.nowMs })
      else if (isHeard && world.nowMs > known.sinceMs + announceMs) void this.#compare(service, state)
    }
  }

  async #openOverview(): Promise<void> {
    const { world, disruptions, cluster } = this.#run
    const limitMs = disruptions.isEverythingCalm(announceMs) ? announceMs : noticedMs
    const outage = (): Service | undefined =>
      services.find((service) => {
        const { state, sinceMs = Infinity } = this.#states.get(service) ?? {}
        return state === 'out' && !this.#forgotten.has(service) && world.nowMs > sinceMs + limitMs
      })
    const service = outage()
    if (!service) return
    const host = cluster.anyHost()
    if ((await saysAllIsWell(host)) && outage() === service)
      this.#run.fail(
        'outage-shown',
        `${service} ${this.#describeOutage(service)}, but ${host.name} says "All is well"`,
        [host, ...this.#hostsOf(service)],
      )
  }

  async #compare(service: Service, state: State): Promise<void> {
    if (state === 'well' || state === 'up') this.#upMs.set(service, this.#run.world.nowMs)
    if (state === 'well') this.#forgotten.delete(service)
    const { told, title, healthy, atMs = 0 } = this.#lastTold.get(service) ?? {}
    const hasOpenRow = [...this.#open.values()].includes(service)
    const last = title ? `the last message about it was "${title}"` : 'no message has named it'
    // Maintenance of the whole service resolves its rows, and then there is no recovery to announce.
    const isUntold =
      state === 'out'
        ? (!hasOpenRow || told !== 'out') && !this.#forgotten.has(service)
        : hasOpenRow && (state === 'well' || (state === 'up' && told === 'out'))
    const isExcusable =
      state === 'out'
        ? told === 'flapping' && healthy === 0 && atMs > (this.#upMs.get(service) ?? 0)
        : told !== 'out'
    if (!isUntold || (hasOpenRow && isExcusable && (await this.#mayFlap(service, state)))) return
    if (this.#lastTold.get(service)?.title !== title) return
    const [promise, truth] =
      state === 'out'
        ? (['outage-announced', this.#describeOutage(service)] as const)
        : (['recovery-announced', state === 'up' ? 'is back' : 'is healthy'] as const)
    this.#run.fail(promise, `${service} ${truth}, but ${last}`, this.#hostsOf(service))
  }

  #describeOutage(service: Service): string {
    return `has no healthy instance${this.#run.programs.crashLooping.has(service) ? ' in a crash loop' : ''}`
  }

  #hostsOf(service: string): Host[] {
    return this.#instancesOf(service).map(({ definition }) => definition.host)
  }

  /** While a service flaps, its rows stay open. */
  async #mayFlap(service: Service, state: State): Promise<boolean> {
    const isAnnounced = [...this.#open.keys()].some((row) => row.endsWith('/_flapping'))
    if (isAnnounced && state !== 'out') return true
    const timelines = await this.#run.cluster
      .anyHost()
      .get<{ ServiceName: string; State: string; Flapping?: unknown }[]>(
        '/v1/health/timelines?of=services&gone',
      )
    const own = timelines?.find(({ ServiceName }) => ServiceName === service)
    if (!timelines || own?.State === 'flapping' || Boolean(own?.Flapping))
      this.#flappedMs.set(service, this.#run.world.nowMs)
    return this.#run.world.nowMs < (this.#flappedMs.get(service) ?? -Infinity) + announceMs
  }

  #stateOf(service: Service): State {
    const instances = this.#instancesOf(service)
    const present = instances.filter(({ fact }) => fact.now.some((state) => state !== 'absent'))
    const isHealthy = ({ fact }: Instance): boolean => fact.now.every((state) => state === 'healthy')
    if (present.some(isHealthy)) return present.every(isHealthy) ? 'well' : 'up'
    if (present.some(({ fact, reality }) => fact.now.includes('healthy') || reality.isInMaintenance))
      return 'uncertain'
    const isLost =
      this.#run.programs.bereft.has(service) && !instances.some(({ reality }) => reality.isRegistered)
    const isLooping =
      this.#run.programs.crashLooping.has(service) && this.#run.disruptions.isEverythingCalm(0)
    return isLost || isLooping || present.some(certainlyFails) ? 'out' : 'uncertain'
  }

  #instancesOf(service: string): Instance[] {
    return this.#run.programs.of('east', service)
  }
}

/** An instance that has never passed is starting, and one whose agent has left has ended in order. */
function certainlyFails(instance: Instance): boolean {
  const { hasPassed, reality, fact, silences, requests } = instance
  return (
    hasPassed &&
    requests === 0 &&
    reality.isRegistered &&
    !fact.now.includes('absent') &&
    (instance.failsAtAgent || (silences.length > 0 && !silences.includes('left')))
  )
}
