/** Applies the verdict of services to single instances. Pure. */
import type { Instance, Timeline } from '../../sdk/src/gen/api.ts'
import { rankOf, stateOfChecks, type State } from '../parts/vocabulary.ts'
import { serviceVerdict, type FailingCall, type ServiceVerdict } from './service-verdict.ts'

export interface RatedInstance {
  readonly instance: Instance
  readonly verdict: ServiceVerdict
  /** The instance itself, or the sidecar that its state comes from. */
  readonly decisive: Instance
  /** Of `decisive`. */
  readonly timeline: Timeline | undefined
}

interface InstanceFacts {
  /** Contains their sidecars. */
  readonly proxies: readonly Instance[]
  /** Empty if the user cannot read any. */
  readonly timelines: readonly Timeline[]
  /** The nodes whose health may be out of date. */
  readonly outdated: ReadonlySet<string>
  /** The services with sidecars that the user may not see. */
  readonly withHiddenProxies?: ReadonlySet<string>
  /** By the lower-case name of the caller. */
  readonly failingCalls?: ReadonlyMap<string, readonly FailingCall[]> | undefined
}

const keyOf = (node: string, id: string): string => `${node.toLowerCase()}\n${id}`

export const isSidecar = ({ Service }: Instance): boolean => Service.Kind === 'connect-proxy'

export function rateInstances(
  instances: readonly Instance[],
  { proxies, timelines, outdated, failingCalls, withHiddenProxies }: InstanceFacts,
): RatedInstance[] {
  const byKey = new Map(timelines.map((row) => [keyOf(row.Node, row.ServiceID), row]))
  const sidecars = Map.groupBy(proxies.filter(isSidecar), ({ Node, Service: { Proxy } }) =>
    keyOf(Node.Node, Proxy?.DestinationServiceID || (Proxy?.DestinationServiceName ?? '')),
  )
  const timelineOf = ({ Node, Service }: Instance): Timeline | undefined =>
    byKey.get(keyOf(Node.Node, Service.ID))
  const stateOf = (instance: Instance): State => {
    const timeline = timelineOf(instance)
    const state = stateOfChecks(instance.Checks, timeline)
    if (state !== 'critical' || timelines.length === 0) return state
    // A new instance may arrive before its timeline, and must not be red until then.
    if (!timeline) return 'starting'
    return isSidecar(instance) && timeline.Status === 'maintenance' ? 'maintenance' : state
  }
  return instances.map((instance) => {
    const { Node: node, Service: service } = instance
    const sidecar = sidecars
      .get(keyOf(node.Node, service.ID))
      ?.toSorted((a, b) => rankOf(stateOf(a)) - rankOf(stateOf(b)))[0]
    const verdict = serviceVerdict({
      state: stateOf(instance),
      sidecars: sidecar && stateOf(sidecar),
      isOutdated: outdated.has(node.Node),
      failingCalls: failingCalls?.get(service.Service.toLowerCase()),
      hidden: !sidecar && withHiddenProxies?.has(service.Service) ? 'proxies' : undefined,
    })
    const decisive = sidecar && verdict.basis === 'sidecars' ? sidecar : instance
    return { instance, verdict, decisive, timeline: timelineOf(decisive) }
  })
}
