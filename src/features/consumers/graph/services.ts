/** The per-service catalog data that the graph needs. */
import type { Rights } from '../../../api/rights.ts'
import { isMaintenanceId } from '../../../domain/check-ids.ts'
import { worstStatus } from '../../../domain/traffic.ts'
import type { Steps } from '../../../base/steps.ts'
import type { Upstream } from '../../../records/proxy.ts'
import type { StateReader } from '../../../state/reader.ts'
import type { CheckRecord, ServiceInstance } from '../../../state/records.ts'
import { foldCase } from '../../../state/topics.ts'
import { serviceState, serviceStatus, stateOfStatus } from '../../history/states.ts'
import { historyTimelines } from '../../history/tables.ts'
import type { Timelines } from '../../history/timelines.ts'
import type { Health, ServiceVertex, State } from './answer.ts'
import { SharedMeta } from './shared-meta.ts'

const reasonLengthMax = 200

const firstLine = (text: string): string => text.trimStart().slice(0, reasonLengthMax).split('\n')[0] ?? ''

class Tally {
  readonly #counts = { passing: 0, warning: 0, critical: 0, starting: 0, maintenance: 0 }
  #worst: CheckRecord | undefined

  add({ node, service, checks }: ServiceInstance, timelines: Timelines): void {
    const isStarting = timelines.on(node.name)?.get(service.id)?.status === 'starting'
    const status = checks.some(({ id }) => isMaintenanceId(id))
      ? 'maintenance'
      : isStarting
        ? 'starting'
        : worstStatus(checks)
    this.#counts[status]++
    if (status !== 'warning' && status !== 'critical') return
    // An instance's own checks come after its node's checks, and are more specific.
    const check = checks.findLast((each) => each.status === status)
    if (!this.#worst || (this.#worst.status === 'warning' && status === 'critical')) this.#worst = check
  }

  get state(): State {
    const healthy = this.#counts.passing + this.#counts.warning
    const status = serviceStatus({ ...this.#counts, healthy, total: 0 })
    return status === '' ? 'absent' : stateOfStatus(status)
  }

  get json(): Health {
    if (!this.#worst) return this.#counts
    const line = firstLine(this.#worst.output)
    return { ...this.#counts, Reason: line ? `${this.#worst.name}: ${line}` : this.#worst.name }
  }
}

/** Built only from the instances that the caller may see. */
export interface Service {
  readonly name: string
  kind: string
  readonly instances: Tally
  proxies: Tally | undefined
  readonly meta: SharedMeta | undefined
  /** The upstreams of its proxies, without duplicates. */
  readonly upstreams: Map<string, Upstream>
}

export interface Services {
  /** By case-folded name. Proxies are part of their service. */
  readonly byName: ReadonlyMap<string, Service>
  /** Includes instances that the caller may not see; otherwise their reads would be attributed to their neighbours. */
  readonly placed: readonly Placed[]
  /** The case-folded names with instances that the caller may not see. */
  readonly hidden: ReadonlySet<string>
  /** Likewise, those with such sidecars. */
  readonly hiddenBehind: ReadonlySet<string>
}

export interface Placed {
  /** The case-folded service name. */
  readonly service: string
  readonly node: string
  readonly nodeAddress: string
  /** Empty unless it differs from the node's address. */
  readonly ownAddress: string
}

export function* servicesIn(state: StateReader, rights: Rights, withMeta: boolean): Steps<Services> {
  const byName = new Map<string, Service>()
  const placed: Placed[] = []
  const [hidden, hiddenBehind] = [new Set<string>(), new Set<string>()]
  const named = (name: string): Service =>
    byName.getOrInsertComputed(foldCase(name), () => {
      const meta = withMeta ? new SharedMeta() : undefined
      return { name, meta, kind: '', instances: new Tally(), proxies: undefined, upstreams: new Map() }
    })
  for (const name of new Set(Array.from(state.services().run().value.keys(), foldCase))) {
    const query = state.instances(name)
    yield* query.prepare?.() ?? []
    const timelines = state.store(historyTimelines).current()
    for (const instance of query.run().value) {
      const { node, service } = instance
      const behind = service.kind === 'connect-proxy' ? service.proxy?.destinationServiceName : undefined
      const ownAddress = service.address === node.address ? '' : service.address
      // The servers register themselves under this name, and read nothing.
      if (name !== 'consul')
        placed.push({
          service: foldCase(behind ?? name),
          node: node.name,
          nodeAddress: node.address,
          ownAddress,
        })
      if (!rights.allows('node', 'read', node.name) || !rights.allows('service', 'read', service.name)) {
        hidden.add(name)
        if (behind !== undefined) hiddenBehind.add(foldCase(behind))
      } else if (behind === undefined) addInstance(named(service.name), instance, timelines)
      else addProxy(named(behind), instance, timelines)
      yield
    }
  }
  return { byName, placed, hidden, hiddenBehind }
}

/** A partial view of its instances must not make a service look down or absent. */
export function healthOf(
  name: string,
  { byName, hidden, hiddenBehind }: Services,
  { state, rights }: { readonly state: StateReader; readonly rights: Rights },
): Pick<ServiceVertex, 'Kind' | 'State' | 'Instances' | 'Proxies' | 'Meta' | 'Hidden'> {
  const { kind: Kind = '', instances = new Tally(), proxies, meta } = byName.get(foldCase(name)) ?? {}
  const Meta = meta?.json
  const counted = {
    Kind,
    Instances: instances.json,
    ...(proxies && { Proxies: proxies.json }),
    ...(Meta && { Meta }),
    ...(hiddenBehind.has(foldCase(name)) && { Hidden: 'proxies' as const }),
  }
  if (hidden.has(foldCase(name)))
    return instances.state === 'passing' || instances.state === 'degraded'
      ? { ...counted, State: instances.state, Hidden: 'instances' }
      : { Kind }
  const timelines = state.store(historyTimelines).current()
  const timeline = timelines.service(name) ?? timelines.gone(name)
  const loss = timeline?.status === '' ? timeline.loss : undefined
  const reason =
    loss?.output && rights.allows('node', 'read', loss.node) ? { Reason: firstLine(loss.output) } : {}
  return {
    ...counted,
    State: timeline ? serviceState(timeline) : instances.state,
    Instances: { ...counted.Instances, ...reason },
  }
}

function addInstance(service: Service, instance: ServiceInstance, timelines: Timelines): void {
  service.kind ||= instance.service.kind
  service.meta?.add(instance.service.meta ?? {})
  service.instances.add(instance, timelines)
}

function addProxy(service: Service, instance: ServiceInstance, timelines: Timelines): void {
  service.proxies ??= new Tally()
  service.proxies.add(instance, timelines)
  for (const upstream of instance.service.proxy?.upstreams ?? []) {
    const { destinationType, destinationPeer, datacenter, destinationName } = upstream
    if (!destinationPeer && destinationName !== '*')
      service.upstreams.set(`${destinationType} ${datacenter} ${destinationName}`, upstream)
  }
}
