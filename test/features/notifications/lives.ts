/** Random lives of the service `web`: the commands that agents would write, and the outages that its callers would see. */
import type { Random } from '../../../src/base/random.ts'
import type { Command } from '../../../src/state/index.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { check, crash, removal, sdkDrain } from '../history/world.ts'
import { node, silence } from './world.ts'

type Phase = 'healthy' | 'starting' | 'failing' | 'absent'

interface Replica {
  id: string
  readonly host: string
  readonly env: 'prod' | 'staging'
  phase: Phase
  isInMaintenance: boolean
  /** Its SDK has drained it, and will deregister it. */
  isStopping: boolean
}

const outputs = { healthy: 'ok', starting: '', failing: 'refused' }

const prodFilters = ['prod in ServiceTags', 'ServiceMeta.env == prod']

const pick = <T>(random: Random, among: readonly T[]): T => among[random.below(among.length)] as T

/** Its steps are commands, and seconds to wait. */
export class Life {
  readonly steps: (Command | number)[] = []
  readonly outages: { from: number; until: number }[] = []
  readonly replicas: Replica[]
  readonly deadHosts = new Set<string>()
  /** When something other than an outage calls for a page. */
  readonly alarms: number[] = []
  readonly usesSdk: boolean
  filter: string | undefined
  seconds = 0
  readonly #hasFixedIds: boolean
  readonly #hasSidecars: boolean
  #ids = 0
  #hasLoss = false

  constructor(random: Random, { replicasMin = 1, stagingShare = 0 } = {}) {
    this.usesSdk = random.below(2) === 0
    this.filter = pick(random, [undefined, undefined, ...prodFilters])
    const hosts = 1 + random.below(3)
    this.#hasFixedIds = random.below(2) === 0
    this.#hasSidecars = random.below(4) === 0
    this.replicas = Array.from({ length: replicasMin + random.below(1 + random.below(8)) }, (_, at) => ({
      id: `web-${++this.#ids}`,
      host: `n${at % hosts}`,
      env: random.next() < stagingShare ? 'staging' : 'prod',
      phase: 'absent',
      isInMaintenance: false,
      isStopping: false,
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
    const cause = this.#isFailing(replica) ? 'failing' : 'stopped'
    const hasNoCause = replica.isStopping && replica.phase !== 'starting'
    for (const { id } of this.#servicesOf(replica)) {
      const exit = hasNoCause ? removal({ serviceId: id }) : crash(id, { cause, output: '' })
      this.steps.push({ ...(isCrash ? crash(id) : exit), node: replica.host } as Command)
    }
    Object.assign(replica, { phase: 'absent', isInMaintenance: false, isStopping: false })
    this.#judge(isLoss)
  }

  /** The SDK's first step after SIGTERM. It is planned work only for a replica that had no part in a failure. */
  drain(replica: Replica): void {
    if (!replica.isInMaintenance) this.steps.push(sdkDrain(replica.id, replica.host))
    replica.isStopping = true
    replica.isInMaintenance ||= !this.#isFailing(replica) && !this.#outage
    this.#judge(false)
  }

  finishStops(): void {
    for (const each of this.replicas) if (each.isStopping) this.remove(each, { isCrash: false })
  }

  toggleHost(host: string): void {
    this.finishStops()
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

  #servicesOf({ id, env }: Replica) {
    const labels = { tags: [env], meta: { env } }
    const proxy = { destinationServiceName: 'web', destinationServiceId: id } as never
    const sidecar = aService({
      id: `${id}-sidecar-proxy`,
      name: 'web-sidecar-proxy',
      kind: 'connect-proxy',
      proxy,
      ...labels,
    })
    return [aService({ id, name: 'web', ...labels }), ...(this.#hasSidecars ? [sidecar] : [])]
  }

  #isFailing({ phase, host, isInMaintenance }: Replica): boolean {
    return !isInMaintenance && (phase === 'failing' || (phase !== 'absent' && this.deadHosts.has(host)))
  }

  get #outage(): Life['outages'][number] | undefined {
    return this.outages.find(({ until }) => until === Infinity)
  }

  /** An outage begins when a failure leaves no healthy replica. It ends with the next healthy one, or if all stop and none was lost. */
  #judge(isLoss: boolean): void {
    const open = this.#outage
    const active = this.replicas.filter((each) => each.phase !== 'absent' && !each.isInMaintenance)
    const isUp = active.some((each) => each.phase === 'healthy' && !this.#isFailing(each))
    this.#hasLoss = !isUp && (this.#hasLoss || isLoss)
    if (open && (isUp || (active.length === 0 && !this.#hasLoss))) open.until = this.seconds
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
      else if (replica.isStopping) life.remove(replica, { isCrash: false })
      else if (!isBad) life.set(replica, 'healthy')
      else if (life.usesSdk && random.next() < (replica.phase === 'failing' ? 0.7 : 0.2)) life.drain(replica)
      else if (random.next() < hostRate) life.toggleHost(replica.host)
      else if (random.next() < crashRate) {
        life.remove(replica, { isCrash: true })
        if (random.below(3) > 0) life.set(replica, 'starting')
      } else if (replica.phase !== 'failing') life.set(replica, 'failing')
      else if (random.below(2) === 0) life.remove(replica, { isCrash: false })
    }
  }
  life.finishStops()
  for (const host of life.deadHosts) life.toggleHost(host)
  for (const each of life.replicas) life.set(each, 'healthy')
  return life
}

/** A deployment, a restart or maintenance, one replica at a time or in batches. */
export function plannedLife(random: Random, forSeconds: number): Life {
  const life = new Life(random)
  const size = 1 + random.below(life.replicas.length)
  const work = (['deploy', 'maintain', 'retire'] as const)[random.below(3)]
  if (work === 'maintain' && random.below(2) === 0) life.filter = 'ServiceName == web and Healthy < 1'
  for (let first = 0; first < life.replicas.length; first += size) {
    const forAll = (act: (replica: Replica) => void, secondsMax = 3 * forSeconds): void => {
      for (const each of life.replicas.slice(first, first + size)) act(each)
      life.wait(random.below(secondsMax))
    }
    if (work !== 'deploy') {
      forAll((each) => life.toggleMaintenance(each), 2)
      forAll((each) => life.set(each, 'failing'))
    }
    if (life.usesSdk && work !== 'maintain') {
      forAll((each) => life.drain(each))
      if (random.below(2) === 0) forAll((each) => life.set(each, 'failing'))
    }
    // The check may need a moment to notice that the application is back.
    if (work === 'maintain') forAll((each) => life.toggleMaintenance(each), forSeconds)
    else forAll((each) => life.remove(each, { isCrash: false }))
    if (work === 'deploy') forAll((each) => life.set(each, 'starting'))
    if (work !== 'retire') forAll((each) => life.set(each, 'healthy'), 2)
  }
  return life
}

/** Production and staging share the name, and a node or the service may be silenced. Some replicas crash, and at least one stays. */
export function mixedLife(random: Random): Life {
  const life = new Life(random, { replicasMin: 2, stagingShare: 0.4 })
  const silenced = pick<{ node?: string; service?: string }>(random, [
    { node: 'n0' },
    { node: 'n1' },
    { node: 'other' },
    { service: 'other' },
    { service: 'web' },
  ])
  life.steps.push(silence(silenced))
  const survivor = pick(random, life.replicas)
  for (const each of life.replicas) {
    if (each === survivor || random.below(3) === 0) continue
    life.wait(random.below(3))
    life.remove(each, { isCrash: true })
    const isAudible = each.host !== silenced.node && silenced.service !== 'web'
    if (isAudible && (!life.filter || each.env === 'prod')) life.alarms[0] ??= life.seconds
  }
  return life
}

/** Nothing fails, but a watch demands a number of healthy replicas. One by one, they are drained by an operator, or deregistered. */
export function shrinkingLife(random: Random, pauseSeconds: number): Life {
  const life = new Life(random)
  let healthy = life.replicas.length
  const needed = 1 + random.below(healthy)
  life.filter = `ServiceName == web and Healthy < ${needed}`
  for (const each of life.replicas) {
    const isByOperator = random.below(3) === 0
    if (isByOperator) life.toggleMaintenance(each)
    else {
      if (life.usesSdk) life.drain(each)
      life.wait(random.below(3))
      life.remove(each, { isCrash: false })
    }
    if (--healthy === 0 ? isByOperator : healthy !== needed - 1) continue
    life.alarms.push(life.seconds)
    life.wait(pauseSeconds)
  }
  return life
}
