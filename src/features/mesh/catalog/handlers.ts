/** Answers the reads of proxies and gateways in the catalog. */
import type { Call } from '../../../api/call.ts'
import { read, type RegistryContext } from '../../../api/reading/registry-context.ts'
import { visibleInstances, visibleToAll, type Visibility } from '../../../api/reading/visibility.ts'
import { nameOf, readInstances as readCatalog } from '../../../api/v1/catalog.ts'
import { readInstances as readHealth } from '../../../api/v1/health.ts'
import { filterInSteps } from '../../../base/steps.ts'
import { encodeJson, encodeRows } from '../../../consul-json/encode.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { Query, StateReader } from '../../../state/reader.ts'
import type { ServiceInstance } from '../../../state/records.ts'
import { gatewayService, type GatewayService } from './gateway-service.ts'
import { connectInstances, gatewayLinks, ingressInstances } from './queries.ts'
import { virtualIpQuery } from './virtual-ips.ts'

type Handler = (context: RegistryContext, call: Call) => Promise<ApiReply>
type Instances = readonly ServiceInstance[]

function listing(
  answer: typeof readHealth,
  find: (state: StateReader, service: string) => Query<Instances>,
): Handler {
  return (context, call) => {
    const service = nameOf(call, 'service name')
    return answer(context, call, find(context.registry.state, service), visibleFor(service))
  }
}

/** The rows have other names than the service, so the caller must be allowed to read both. */
function visibleFor(service: string): Visibility<Instances> {
  return {
    isOpenTo: visibleInstances.isOpenTo,
    partFor: (all, authorizer) =>
      all.length === 0 || authorizer.allows('service', 'read', service)
        ? visibleInstances.partFor(all, authorizer)
        : [],
  }
}

export const readConnectHealth = listing(readHealth, connectInstances)
export const readIngressHealth = listing(readHealth, ingressInstances)
export const readConnectCatalog = listing(readCatalog, connectInstances)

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
