/** The mesh's catalog queries. Each blocks only on the parts of the state that its result depends on. */
import { compareText } from '../../../base/order.ts'
import { isPlain } from '../../../state/catalog/mesh-index.ts'
import type { Query, StateReader } from '../../../state/reader.ts'
import type { ServiceInstance } from '../../../state/records.ts'
import { foldCase } from '../../../state/topics.ts'
import { behindGateway } from '../entries/references.ts'
import { protocolOf } from '../chain/resolve-defaults.ts'
import { entriesOf, entriesThrough, entryListQuery, entryQuery } from '../entries/table.ts'
import { derivedQuery, type Use } from './derived-query.ts'
import type { GatewayService } from './gateway-service.ts'
import { allLinks, declaredLinks, linksTo, wildcard, type Candidate, type Gateway } from './links.ts'

type Instances = readonly ServiceInstance[]

/** Returns a service's proxies and native instances, followed by the terminating gateways that represent it. */
export function connectInstances(state: StateReader, service: string): Query<Instances> {
  return derivedQuery(`mesh connect ${foldCase(service)}`, (use) => {
    const own = use(state.connectInstances(service))
    const gateways = gatewaysOf(state, use, 'terminating-gateway', service)
    return gateways.length === 0 ? own : () => [...own(), ...gateways.flatMap((instances) => instances())]
  })
}

export function ingressInstances(state: StateReader, service: string): Query<Instances> {
  return derivedQuery(`mesh ingress ${foldCase(service)}`, (use) => {
    const gateways = gatewaysOf(state, use, 'ingress-gateway', service)
    return () => gateways.flatMap((instances) => instances())
  })
}

function gatewaysOf(
  state: StateReader,
  use: Use,
  kind: Gateway['kind'],
  name: string,
): readonly (() => Instances)[] {
  const entries = entriesThrough(state, (query) => use(query)())
  const candidate: Candidate = {
    name: foldCase(name),
    isInMesh: () => use(state.connectInstances(name))().length > 0,
    isPlain: () => use(state.instances(name))().some(({ service }) => isPlain(service)),
    protocol: () => protocolOf(entries, name),
  }
  const listing = [name, wildcard].flatMap((each) => entries.referring(behindGateway(kind, each)))
  return [...new Set(listing as Gateway[])]
    .toSorted((a, b) => compareText(foldCase(a.name), foldCase(b.name)))
    .filter((entry) => linksTo(entry, candidate).length > 0)
    .map((entry) => {
      const instances = use(state.instances(entry.name))
      // Any service can take a gateway's name, and must not receive the gateway's traffic because of that.
      return () => instances().filter(({ service }) => service.kind === kind)
    })
}

export function gatewayLinks(state: StateReader, gateway: string): Query<readonly GatewayService[]> {
  return derivedQuery(`mesh gateway ${foldCase(gateway)}`, (use) => {
    const ingress = use(entryQuery(state, 'ingress-gateway', gateway))()
    const entry = use(entryQuery(state, 'terminating-gateway', gateway))() ?? ingress
    if (!entry) return () => []
    if (entry === ingress && !declaredLinks(entry).has(wildcard))
      return () => allLinks(entry, { inMesh: [], plain: [] }, entriesOf(state))
    const names = use(state.serviceNames())
    if (entry === ingress) useDefaults(state, use)
    return () => allLinks(entry, names(), entriesOf(state))
  })
}

/** Adds the dependencies for responses that include the defaults of arbitrary services. */
export function useDefaults(state: StateReader, use: Use): void {
  use(entryListQuery(state, 'service-defaults'))
  use(entryListQuery(state, 'proxy-defaults'))
}
