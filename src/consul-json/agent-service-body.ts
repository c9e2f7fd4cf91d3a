/** A service with its checks, as registered with an agent in a request or a configuration file. */
import { isIP } from 'node:net'
import { plainHost } from '../base/ip.ts'
import type { ServiceRegistration } from '../ports/local-services.ts'
import { failure } from '../base/failure.ts'
import { metadataFault, metadataPairsMax } from '../domain/metadata.ts'
import type { ServiceAddress, ServiceData } from '../state/records.ts'
import { checkDefinition, readCheckBody } from './check-body.ts'
import { each, flag, ignored, list, object, optional, single, text, type Reader } from '../records/decode.ts'
import { emptyProxy, gatewayKinds, proxyKind, sidecarSuffix, type ServiceProxy } from '../records/proxy.ts'
import { refuseBadPorts } from './named-ports.ts'
import { loopback, meshFault, unsupportedInGateway, unsupportedSetting } from './proxy-rules.ts'
import { refuseAnyAddress, serviceBodyFields, serviceOf } from './service.ts'

const definitionFields = {
  ...serviceBodyFields,
  Name: text,
  Check: single(readCheckBody, 'Checks'),
  Checks: list(readCheckBody),
  Token: text,
  // Fields that the agent returns for a service, so that clients can change a response and send it back.
  ...each(ignored, 'ContentHash', 'Datacenter', 'CreateIndex', 'ModifyIndex', 'PeerName'),
}

const snakeCase = { snakeCase: true } as const
const connectWith = <T>(sidecar: Reader<T>) =>
  optional(object({ Native: flag, SidecarService: optional(sidecar) }, { ...snakeCase, unknown: 'ignored' }))

const readSidecarBody = object(
  { ...definitionFields, Tags: optional(list(text)), Connect: connectWith(() => true) },
  snakeCase,
)

export const readServiceBody = object(
  { ...definitionFields, Connect: connectWith(readSidecarBody) },
  snakeCase,
)

type ServiceBody = ReturnType<typeof readServiceBody>
type SidecarBody = ReturnType<typeof readSidecarBody>
type Known = Pick<ReadonlyMap<string, ServiceData>, 'get'>

/** Throws `api.bad-request` for an invalid service. `known`: the current services, which callers may have read here. */
export function serviceRegistration(body: ServiceBody, known?: Known): ServiceRegistration {
  const { service, ...others } = registrationOf(body, known)
  const definition = body.Connect?.SidecarService
  const registration = { ...others, service: withLiteralAddress(service) }
  refuse(definitionFault(service))
  if (!definition) return registration
  refuse(sidecarFault(definition, service))
  const sidecar = registrationOf(withDefaults(definition, service))
  // The agent assigns a port later.
  refuse(definitionFault({ ...sidecar.service, port: sidecar.service.port || 1 }))
  return { ...registration, sidecar }
}

function refuse(fault: string | undefined): void {
  if (fault !== undefined) throw failure('api.bad-request', { reason: `Validation failed: ${fault}` })
}

function definitionFault(service: ServiceData): string | undefined {
  const { kind, proxy } = service
  if (proxy && kind !== proxyKind && !gatewayKinds.includes(kind))
    return 'Proxy has no effect on an ordinary service; move it into Connect.SidecarService, or set Kind to "connect-proxy"'
  const ofGateway = proxy && kind !== proxyKind ? unsupportedInGateway(proxy) : undefined
  return meshFault(service) ?? ofGateway ?? (proxy && unsupportedSetting(proxy))
}

function sidecarFault({ ID, Connect }: SidecarBody, { kind }: ServiceData): string | undefined {
  if (gatewayKinds.includes(kind)) return `A ${kind} cannot have a sidecar service defined`
  if (ID !== '') return 'A SidecarService cannot specify an ID as this is managed by the agent; remove ID'
  return Connect?.SidecarService ? 'A SidecarService cannot have a nested SidecarService' : undefined
}

/** `Tags = []` means none, where Consul would copy those of the service. */
function withDefaults(sidecar: SidecarBody, service: ServiceData): ServiceBody {
  const proxy = sidecar.Proxy ?? emptyProxy
  return {
    ...sidecar,
    ID: service.id + sidecarSuffix,
    Name: sidecar.Name || sidecar.Service || service.name + sidecarSuffix,
    Kind: sidecar.Kind || proxyKind,
    Address: sidecar.Address || service.address,
    Tags: sidecar.Tags ?? service.tags,
    Meta: Object.keys(sidecar.Meta ?? {}).length > 0 ? sidecar.Meta : service.meta,
    Weights: sidecar.Weights?.passing === 0 ? undefined : (sidecar.Weights ?? service.weights),
    Locality: sidecar.Locality ?? service.locality,
    Connect: sidecar.Connect && { ...sidecar.Connect, SidecarService: undefined },
    Proxy: {
      ...proxy,
      destinationServiceName: proxy.destinationServiceName || service.name,
      destinationServiceId: proxy.destinationServiceId || service.id,
      ...localService(proxy, service),
    },
  }
}

function localService(proxy: ServiceProxy, { port, socketPath }: ServiceData): Partial<ServiceProxy> {
  const { localServiceAddress: address, localServicePort: ownPort } = proxy
  if (proxy.localServiceSocketPath !== '') return {}
  if (socketPath !== undefined && ownPort === 0) return { localServiceSocketPath: socketPath }
  return { localServiceAddress: address || loopback, localServicePort: ownPort || port }
}

/** Also removes the paths that the agent added for checks, from a proxy that was read here. */
function normalized(proxy: ServiceProxy): ServiceProxy {
  const paths = proxy.expose.paths.filter(({ parsedFromCheck }) => !parsedFromCheck)
  return {
    ...proxy,
    upstreams: proxy.upstreams.map((each) => ({
      ...each,
      destinationType: each.destinationType || 'service',
    })),
    expose: {
      ...proxy.expose,
      paths: paths.map((each) => ({ ...each, protocol: each.protocol.toLowerCase() })),
    },
  }
}

function registrationOf(body: ServiceBody, known?: Known): ServiceRegistration {
  const name = body.Name || body.Service
  if (name === '') throw failure('api.bad-request', { reason: 'Missing service name' })
  refuseAnyAddress(body, 'api.bad-request')
  refuseBadPorts(body, 'api.bad-request')
  if (body.Weights?.passing === 0) {
    throw failure('api.bad-request', { reason: 'Invalid Weights: Passing must be greater than 0' })
  }
  refuseBadMeta(body.Meta)
  const { Check: single, Checks: several } = body
  const isSaid =
    single && Object.values(single).some((value) => (Array.isArray(value) ? value.length > 0 : value))
  const checks = (isSaid ? [single, ...several] : several).map((check) =>
    checkDefinition(check, `Status for checks must 'passing', 'warning', 'critical'`),
  )
  const shown = body.Service === '' ? undefined : known?.get(body.ID || name)
  return {
    service: serviceOf({
      ...(shown ? withoutOwnNames(body, shown) : body),
      Service: name,
      Proxy: body.Proxy && normalized(body.Proxy),
      Connect: body.Connect?.Native ? { native: true } : undefined,
    }),
    checks,
    ...(body.Token !== '' && { token: body.Token }),
  }
}

/** Removes what `withLiteralAddress` added to a service that was read, so that the old address does not linger. */
function withoutOwnNames(body: ServiceBody, { address, port }: ServiceData): ServiceBody {
  const given = Object.entries(body.TaggedAddresses ?? {}).filter(
    ([name, tagged]) =>
      !/^(lan|wan)_ipv[46]$/.test(name) || tagged.address !== address || tagged.port !== port,
  )
  return { ...body, TaggedAddresses: Object.fromEntries(given) }
}

function refuseBadMeta(meta: ServiceData['meta'] = {}): void {
  const pairs = Object.entries(meta)
  const refusal = (reason: string): Error =>
    failure('api.bad-request', { reason: `Invalid Service Meta: ${reason}` })
  if (pairs.length > metadataPairsMax) {
    throw refusal(`Node metadata cannot contain more than ${metadataPairsMax} key/value pairs`)
  }
  for (const [key, value] of pairs) {
    const fault = metadataFault(key, value)
    if (fault) throw refusal(`Couldn't load metadata pair ('${key}', '${value}'): ${fault}`)
  }
}

/** An IP address is valid everywhere, so Consul also stores it under these names. */
export function withLiteralAddress(service: ServiceData): ServiceData {
  const { address, port, taggedAddresses } = service
  if (isIP(address) === 0) return service
  const version = isIP(plainHost(address))
  const literal: ServiceAddress = { address, port }
  const own = { [`lan_ipv${version}`]: literal, [`wan_ipv${version}`]: literal }
  return { ...service, taggedAddresses: { ...own, ...taggedAddresses } }
}
