/** Random lives of the service `web`: the commands that agents would write, and the outages that its callers would see. */
import type { Random } from '../../../src/base/random.ts'
import type { Command } from '../../../src/state/index.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { check, crash, removal } from '../history/world.ts'
import { node } from './world.ts'

type Phase = 'healthy' | 'starting' | 'failing' | 'absent'

interface Replica {
  id: string
  readonly host: string
  phase: Phase
  isInMaintenance: boolean
}

const outputs = { healthy: 'ok', starting: '', failing: 'refused' }

/** Its steps are commands, and seconds to wait. */
export class Life {
  readonly steps: (Command | number)[] = []
  readonly outages: { from: number; until: number }[] = []
  readonly replicas: Replica[]
  readonly deadHosts = new Set<string>()
  seconds = 0
  readonly #hasFixedIds: boolean
  readonly #hasSidecars: boolean
  #ids = 0

  constructor(random: Random) {
    const hosts = 1 + random.below(3)
    this.#hasFixedIds = random.below(2) === 0
    this.#hasSidecars = random.below(4) === 0
    this.replicas = Array.from({ length: 1 + random.below(1 + random.below(8)) }, (_, at) => ({
      id: `web-${++this.#ids}`,
      host: `n${at % hosts}`,
      phase: 'absent',
      isInMaintenance: false,
    }))
    for (const each of this.replicas) this.set(each, 'healthy')
  }

  wait(seconds: number): void {
    this.seconds += seconds
    this.steps.push(seconds)
  }

  set(replica: Replica, phase: Exclude<Phase, 'absent'>): void {
    if (replica.phase === 'absent' && !this.#hasFixedIds) replica.id = `web-${++this.#ids}`
    replica.phase = phase
    const status = phase === 'healthy' ? 'passing' : 'critical'
    for (const service of this.#servicesOf(replica)) {
      const checks = [
        aCheck({ id: service.id, serviceId: service.id, type: 'http', status, output: outputs[phase] }),
      ]
      this.steps.push({
        type: 'register',
        node: aNode({ name: replica.host }),
        skipNodeUpdate: false,
        service,
        checks,
      })
    }
    this.#judge(false)
  }

  remove(replica: Replica, { isCrash }: { isCrash: boolean }): void {
    const isLoss = !replica.isInMaintenance && (isCrash || this.#isFailing(replica))
    for (const { id } of this.#servicesOf(replica))
      this.steps.push({
        ...(isCrash
          ? crash(id)
          : crash(id, { cause: this.#isFailing(replica) ? 'failing' : 'stopped', output: '' })),
        node: replica.host,
      } as Command)
    Object.assign(replica, { phase: 'absent', isInMaintenance: false })
    this.#judge(isLoss)
  }

  toggleHost(host: string): void {
    if (!this.deadHosts.delete(host)) this.deadHosts.add(host)
    this.steps.push(node(this.deadHosts.has(host) ? 'critical' : 'passing', host))
    this.#judge(false)
  }

  toggleMaintenance(replica: Replica): void {
    const [id, { host }] = [`_service_maintenance:${replica.id}`, replica]
    replica.isInMaintenance = !replica.isInMaintenance
    this.steps.push(
      replica.isInMaintenance
        ? check({ id, serviceId: replica.id, status: 'critical' }, host)
        : removal({ node: host, checkId: id }),
    )
  }

  #servicesOf({ id }: Replica) {
    const proxy = { destinationServiceName: 'web', destinationServiceId: id } as never
    const sidecar = aService({
      id: `${id}-sidecar-proxy`,
      name: 'web-sidecar-proxy',
      kind: 'connect-proxy',
      proxy,
    })
    return [aService({ id, name: 'web' }), ...(this.#hasSidecars ? [sidecar] : [])]
  }

  #isFailing({ phase, host, isInMaintenance }: Replica): boolean {
    return !isInMaintenance && (phase === 'failing' || (phase !== 'absent' && this.deadHosts.has(host)))
  }

  /** An outage begins when a failure leaves no healthy replica, and ends with the next healthy one. */
  #judge(isLoss: boolean): void {
    const open = this.outages.find(({ until }) => until === Infinity)
    const isUp = this.replicas.some((each) => each.phase === 'healthy' && !this.#isFailing(each))
    if (isUp && open) open.until = this.seconds
    if (!isUp && !open && (isLoss || this.replicas.some((each) => this.#isFailing(each))))
      this.outages.push({ from: this.seconds, until: Infinity })
  }
}

/** Good and bad times alternate. In the end, everything is repaired. */
export function troubledLife(random: Random): Life {
  const life = new Life(random)
  for (let era = 0; era < 4; era++) {
    const badness = (era % 2 === 0 ? [0, 0.3, 0.5] : [0.8, 1, 1])[random.below(3)] as number
    const [crashRate, hostRate, pace] = [random.below(3) / 2, random.below(2) / 5, 2 + random.below(5)]
    for (
      const until = life.seconds + 10 + random.below(25);
      life.seconds < until;
      life.wait(random.below(pace))
    ) {
      const replica = life.replicas[random.below(life.replicas.length)] as Replica
      const isBad = random.next() < badness
      if (life.deadHosts.has(replica.host)) {
        if (!isBad) life.toggleHost(replica.host)
      } else if (replica.phase === 'absent') life.set(replica, 'starting')
      else if (!isBad) life.set(replica, 'healthy')
      else if (random.next() < hostRate) life.toggleHost(replica.host)
      else if (random.next() < crashRate) {
        life.remove(replica, { isCrash: true })
        if (random.below(3) > 0) life.set(replica, 'starting')
      } else if (replica.phase !== 'failing') life.set(replica, 'failing')
      else if (random.below(2) === 0) life.remove(replica, { isCrash: false })
    }
  }
  for (const host of life.deadHosts) life.toggleHost(host)
  for (const each of life.replicas) life.set(each, 'healthy')
  return life
}

/** A deployment, a restart or maintenance, one replica at a time or in batches. */
export function plannedLife(random: Random, forSeconds: number): Life {
  const life = new Life(random)
  const size = 1 + random.below(life.replicas.length)
  const work = (['deploy', 'maintain', 'retire'] as const)[random.below(3)]
  for (let first = 0; first < life.replicas.length; first += size) {
    const forAll = (act: (replica: Replica) => void, secondsMax = 3 * forSeconds): void => {
      for (const each of life.replicas.slice(first, first + size)) act(each)
      life.wait(random.below(secondsMax))
    }
    if (work !== 'deploy') {
      forAll((each) => life.toggleMaintenance(each), 2)
      forAll((each) => life.set(each, 'failing'))
    }
    // The check may need a moment to notice that the application is back.
    if (work === 'maintain') forAll((each) => life.toggleMaintenance(each), forSeconds)
    else forAll((each) => life.remove(each, { isCrash: false }))
    if (work === 'deploy') forAll((each) => life.set(each, 'starting'))
    if (work !== 'retire') forAll((each) => life.set(each, 'healthy'), 2)
  }
  return life
}
