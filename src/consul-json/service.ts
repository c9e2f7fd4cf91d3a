/**
 * A service in requests and responses. The writers are hand-written for speed, and a test compares them with the record. The order of
 * fields and the choice between null, empty and absent are Consul's, because clients compare them.
 */
import { failure } from '../base/failure.ts'
import {
  each,
  membersOf,
  object,
  onlyDefault,
  optional,
  small,
  unsupported,
  type WholeJson,
} from '../records/decode.ts'
import {
  emptyProxy,
  exposePath,
  gatewayKinds,
  proxyKind,
  serviceConnect,
  serviceProxy,
  upstream,
} from '../records/proxy.ts'
import { bodyFields, fromBody, type BodyOf, type ReadBody } from '../records/record.ts'
import {
  serviceFields,
  withDefaultPort,
  type NamedPort,
  type ServiceAddress,
  type ServiceData,
  type ServiceRecord,
} from '../records/service.ts'

const lenient = { unknown: 'ignored' } as const
const refuseSidecar = object(
  { SidecarService: optional(object({}, lenient)) },
  { ...lenient, snakeCase: true },
)

/** Consul's catalog drops a sidecar silently. */
const inCatalog: typeof serviceFields.connect.type.fromJson = (value, at) => {
  if (at !== undefined && refuseSidecar(value, at).SidecarService) {
    const reason = `${at}.SidecarService only works with an agent; register the proxy as a service of the kind connect-proxy`
    throw failure('api.bad-request', { reason })
  }
  return serviceFields.connect.type.fromJson(value, at)
}

const readWeights = object({ Passing: optional(small), Warning: small })

/** Without `Passing`, the weights count as unset. Its zero value would take the instance out of rotation. */
function givenWeights(value: unknown, at?: string): ServiceData['weights'] {
  const { Passing: passing, Warning: warning } = readWeights(value, at)
  return passing === undefined ? { passing: 0, warning: 0 } : { passing, warning }
}

/** The fields of a service in a request or a file. */
export const serviceBodyFields = {
  ...bodyFields(serviceFields),
  // Agents reject a weight of 0, but not absent weights.
  Weights: optional(givenWeights),
  Connect: inCatalog,
  ...each(onlyDefault, 'Namespace', 'Partition'),
  AI: unsupported,
}

const dataOf = fromBody(serviceFields)

/** Fills in the ID, the port and the weights if the body has none. */
export function serviceOf(body: ReadBody<typeof serviceFields>): ServiceData {
  const service = withDefaultPort(dataOf(body))
  const { id, name, weights } = service
  const isWeighted = weights.passing !== 0 || weights.warning !== 0
  return { ...service, id: id || name, weights: isWeighted ? weights : { passing: 1, warning: 1 } }
}

const readBody = object(bodyFields(serviceFields))

/** From what another agent wrote, where a field of the wrong type counts as absent. Undefined if there is no service. */
export function readService(json: unknown): ServiceData | undefined {
  const body = readBody(json)
  if (body.ID === '') return undefined
  // An override can set both weights to 0, which in a registration means the default.
  return { ...serviceOf(body), ...(membersOf(json)['Weights'] !== undefined && { weights: body.Weights }) }
}

/** Omits empty fields, except `Meta`. */
export function serviceJson(service: ServiceData): WholeJson<keyof BodyOf<typeof serviceFields>> {
  const { taggedAddresses, locality, weights } = service
  return {
    Kind: service.kind || undefined,
    ID: service.id,
    Service: service.name,
    Tags: service.tags,
    Address: service.address,
    TaggedAddresses: taggedAddresses && addressesJson(taggedAddresses),
    Meta: service.meta ?? null,
    Port: service.port,
    Ports: service.ports?.map(portJson),
    SocketPath: service.socketPath,
    Locality: locality && { Region: locality.region, Zone: locality.zone },
    Weights: { Passing: weights.passing, Warning: weights.warning },
    EnableTagOverride: service.enableTagOverride,
    Proxy: service.proxy && serviceProxy.toJson(service.proxy),
    Connect: service.connect && serviceConnect.toJson(service.connect),
  }
}

function portJson({ name, port, isDefault }: NamedPort): object {
  return { Name: name, Port: port, Default: isDefault }
}

export function addressesJson(addresses: Readonly<Record<string, ServiceAddress>>): object | undefined {
  let json: Record<string, object> | undefined
  for (const [name, { address, port }] of Object.entries(addresses)) {
    json ??= {}
    json[name] = { Address: address, Port: port }
  }
  return json
}

/** The catalog shows these for a service outside the mesh. */
export const noProxy = { Mode: '', MeshGateway: {}, Expose: {} }
export const noConnect = {}

/** A service in the catalog's list for its node. */
export function nodeServiceJson(service: ServiceRecord): object {
  const json = serviceJson(service)
  return {
    ...json,
    Proxy: json.Proxy ?? noProxy,
    Connect: json.Connect ?? noConnect,
    PeerName: '',
    CreateIndex: service.createIndex,
    ModifyIndex: service.modifyIndex,
  }
}

/** These come first in responses of the agent's own endpoints. */
const first = {
  Kind: undefined,
  ID: undefined,
  Service: undefined,
  Tags: undefined,
  Meta: undefined,
  Port: undefined,
  Ports: undefined,
  SocketPath: undefined,
  Locality: undefined,
}

/** A service in responses of the agent's own endpoints. */
export function agentServiceJson(service: ServiceData, datacenter: string, contentHash?: string): object {
  return {
    ...first,
    ...serviceJson(service),
    Meta: service.meta ?? {},
    Proxy: agentProxyJson(service),
    ContentHash: contentHash,
    Datacenter: datacenter,
  }
}

/** Agents omit different empty fields than the catalog does, and also the `Proxy` of an ordinary service. */
function agentProxyJson({ kind, proxy }: ServiceData): object | undefined {
  if (kind !== proxyKind && !gatewayKinds.includes(kind)) return undefined
  const { mode, upstreams, expose } = proxy ?? emptyProxy
  const upstreamsJson = upstreams.map((each) => ({
    ...upstream.toJson(each),
    DestinationType: each.destinationType || undefined,
    Datacenter: each.datacenter || undefined,
  }))
  const paths = expose.paths.map((each) => ({
    ...exposePath.toJson(each),
    ParsedFromCheck: each.parsedFromCheck,
  }))
  return {
    ...serviceProxy.toJson(proxy ?? emptyProxy),
    Mode: mode || undefined,
    Expose: { Checks: expose.checks || undefined, Paths: paths.length > 0 ? paths : undefined },
    Upstreams: upstreams.length > 0 ? upstreamsJson : undefined,
  }
}

/** Rejects `0.0.0.0` and `::`, because clients cannot connect to them. */
export function refuseAnyAddress(
  { Address }: { readonly Address: string },
  code: 'api.bad-request' | 'api.failed',
): void {
  if (isAnyAddress(Address)) throw failure(code, { reason: 'Invalid service address' })
}

export function isAnyAddress(address: string): boolean {
  return /^(0\.0\.0\.0|\[?::\]?)$/.test(address)
}
