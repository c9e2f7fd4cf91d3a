/** Handles catalog reads for proxies and gateways. */
import type { Call } from '../../../api/call.ts'
import { read, type RegistryContext } from '../../../api/reading/registry-context.ts'
import { visibleInstances, visibleToAll, type Visibility } from '../../../api/reading/visibility.ts'
import * as catalog from '../../../api/v1/catalog.ts'
import * as health from '../../../api/v1/health.ts'
import { listServices } from '../../../api/v1/internal-ui.ts'
import { filterInSteps } from '../../../base/steps.ts'
import { encodeJson, encodeRows } from '../../../consul-json/encode.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { Query, StateReader } from '../../../state/reader.ts'
import type { ServiceInstance } from '../../../state/records.ts'
import { gatewayService, type GatewayService } from './gateway-service.ts'
import { mergedInstances, mergedNode, wantsMerged } from './merged.ts'
import { connectInstances, gatewayLinks, ingressInstances } from './queries.ts'
import { meshSummaries } from './summaries.ts'
import { virtualIpQuery } from '../virtual-ips.ts'

type Handler = (context: RegistryContext, call: Call) => Promise<ApiReply>
type Instances = readonly ServiceInstance[]

const { nameOf } = catalog

function listing(
  answer: typeof health.readInstances,
  find: (state: StateReader, service: string) => Query<Instances>,
): Handler {
  return (context, call) => {
    const service = nameOf(call, 'service name')
    const { state } = context.registry
    const query = find(state, service)
    return answer(
      context,
      call,
      wantsMerged(call) ? mergedInstances(state, query) : query,
      visibleFor(service),
    )
  }
}

/** The rows are named differently from the service, so the caller needs read access to both names. */
function visibleFor(service: string): Visibility<Instances> {
  return {
    isOpenTo: visibleInstances.isOpenTo,
    partFor: (all, authorizer) =>
      all.length === 0 || authorizer.allows('service', 'read', service)
        ? visibleInstances.partFor(all, authorizer)
        : [],
  }
}

export const readConnectHealth = listing(health.readInstances, connectInstances)
export const readIngressHealth = listing(health.readInstances, ingressInstances)
export const readConnectCatalog = listing(catalog.readInstances, connectInstances)

const visibleLinks: Visibility<readonly GatewayService[]> = {
  isOpenTo: (authorizer) => authorizer.allowsAllBelow('service', 'read', ''),
  partFor: (links, authorizer) =>
    filterInSteps(links, ({ service }) => authorizer.allows('service', 'read', service)),
}

export const readGatewayServices: Handler = (context, call) =>
  read(context, call, {
    cacheable: true,
    query: gatewayLinks(context.registry.state, nameOf(call, 'gateway name')),
    form: '',
    visible: visibleLinks,
    encode: (links) => encodeRows(links, (link) => JSON.stringify(gatewayService.toJson(link))),
  })

/** A JSON string, which is empty if the service has no address. */
export const readVirtualIp: Handler = (context, call) =>
  read(context, call, {
    cacheable: true,
    query: virtualIpQuery(context.registry.state, nameOf(call, 'service name')),
    form: 'address ',
    visible: visibleToAll,
    encode: (address) => encodeJson(address ?? ''),
  })

function merging(usual: Handler, merged: Handler): readonly [Handler, Handler] {
  const either: Handler = (context, call) => {
    if (!wantsMerged(call)) return usual(context, call)
    // Merging reads config entries directly, not through queries.
    call.request.lease?.end()
    return merged(context, call)
  }
  return [usual, either]
}

const instancesOf = (state: StateReader, service: string): Query<Instances> => state.discovered(service)

const readMergedNode: Handler = (context, call) => {
  const { state } = context.registry
  return catalog.readNodeServices(context, call, mergedNode(state, state.node(nameOf(call, 'node name'))))
}

/** Maps each core handler whose response the mesh extends to its replacement. */
export const replacements: ReadonlyMap<unknown, Handler> = new Map([
  merging(health.readService, listing(health.readInstances, instancesOf)),
  merging(catalog.readService, listing(catalog.readInstances, instancesOf)),
  merging(catalog.readNodeServices, readMergedNode),
  [listServices, (context, call) => listServices(context, call, meshSummaries(context.registry.state))],
])
