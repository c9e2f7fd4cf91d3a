/** What makes a service part of the mesh: `Proxy` of proxies and gateways, and `Connect` of native services. */
import { dictionary, list as listOf, small, unsupported, type Reader } from './decode.ts'
import { field, record } from './record.ts'
import { anything, flag, isObject, list, number, orNil, text, type Type, type TypeOf } from './types.ts'

export const proxyKind = 'connect-proxy'
/** The suffix that a sidecar appends to its service's ID and name. */
export const sidecarSuffix = '-sidecar-proxy'
export const gatewayKinds: readonly string[] = [
  'ingress-gateway',
  'terminating-gateway',
  'mesh-gateway',
  'api-gateway',
]

const port: Type<number> = { ...number, fromJson: small }
const omitted = { empty: 'omitted' } as const
const snakeCase = { snakeCase: true } as const

/** Keeps only what survives JSON and the log unchanged, so that an agent finds in the catalog what it has sent. */
const freeValue: Reader<unknown> = (value, at) => {
  if (Array.isArray(value)) return freeList(value, at)
  if (isObject(value)) return freeMembers(value, at)
  if (typeof value !== 'number' && typeof value !== 'bigint') return value
  return Number.isFinite(Number(value)) ? Number(value) : null
}
const freeList = listOf(freeValue)
const anyMembers = dictionary(freeValue)

/** Without members that are null: they mean nothing, and Consul agents fail when they show them. */
const freeMembers: typeof anyMembers = (value, at) =>
  Object.fromEntries(Object.entries(anyMembers(value, at) ?? {}).filter(([, member]) => member !== null))

/** Free-form settings. Consul has nil for none. */
const config: typeof anything = {
  ...anything,
  fromJson: (value, at) => freeMembers(value, at) ?? {},
  write: (value) => (Object.keys(value).length > 0 ? anything.write(value) : undefined),
}

/** `mode` is empty, `none`, `local` or `remote`. */
export const meshGateway = record({ mode: field('Mode', text, omitted) }, snakeCase)

export const transparentProxy = record(
  {
    outboundListenerPort: field('OutboundListenerPort', port, omitted),
    dialedDirectly: field('DialedDirectly', flag, omitted),
  },
  snakeCase,
)

export const exposePath = record(
  {
    listenerPort: field('ListenerPort', port, omitted),
    path: field('Path', text, omitted),
    localPathPort: field('LocalPathPort', port, omitted),
    /** `http` or `http2`. Empty means `http`. */
    protocol: field('Protocol', text, omitted),
    /** The agent added the path for a check, because of `Expose.Checks`. */
    parsedFromCheck: field('ParsedFromCheck', flag, omitted),
  },
  snakeCase,
)

export const expose = record(
  { checks: field('Checks', flag, omitted), paths: field('Paths', list(exposePath), omitted) },
  snakeCase,
)

export const accessLogs = record(
  {
    enabled: field('Enabled', flag, omitted),
    disableListenerLogs: field('DisableListenerLogs', flag, omitted),
    /** `file`, `stderr` or `stdout`. Empty means `stdout`. */
    type: field('Type', text, omitted),
    path: field('Path', text, omitted),
    jsonFormat: field('JSONFormat', text, omitted),
    textFormat: field('TextFormat', text, omitted),
  },
  snakeCase,
)

/** Only proxies on Consul agents have these. */
export const envoyExtension = record(
  {
    name: field('Name', text),
    required: field('Required', flag),
    arguments: field('Arguments', config, { empty: 'null' }),
    consulVersion: field('ConsulVersion', text),
    envoyVersion: field('EnvoyVersion', text),
  },
  snakeCase,
)

export const upstream = record(
  {
    /** `service` or `prepared_query`. Empty means `service`. */
    destinationType: field('DestinationType', text),
    destinationNamespace: field('DestinationNamespace', text, omitted),
    destinationPartition: field('DestinationPartition', text, omitted),
    destinationPeer: field('DestinationPeer', text, omitted),
    destinationName: field('DestinationName', text),
    /** Empty means the proxy's datacenter. */
    datacenter: field('Datacenter', text),
    /** Empty means 127.0.0.1. */
    localBindAddress: field('LocalBindAddress', text, omitted),
    localBindPort: field('LocalBindPort', port, omitted),
    localBindSocketPath: field('LocalBindSocketPath', text, omitted),
    /** In octal, such as `0600`. */
    localBindSocketMode: field('LocalBindSocketMode', text, omitted),
    config: field('Config', config, omitted),
    meshGateway: field('MeshGateway', meshGateway),
    /** Consul agents add such upstreams in transparent mode. They have no local address. */
    centrallyConfigured: field('CentrallyConfigured', flag, omitted),
  },
  { ...snakeCase, ignored: ['IngressHosts'], alsoAccepted: { DestinationPort: unsupported } },
)

const proxyRecord = record(
  {
    envoyExtensions: field('EnvoyExtensions', list(envoyExtension), omitted),
    destinationServiceName: field('DestinationServiceName', text, omitted),
    /** The ID of the instance on the same agent, if the proxy is its sidecar. */
    destinationServiceId: field('DestinationServiceID', text, omitted),
    /** Empty means 127.0.0.1. */
    localServiceAddress: field('LocalServiceAddress', text, omitted),
    localServicePort: field('LocalServicePort', port, omitted),
    localServiceSocketPath: field('LocalServiceSocketPath', text, omitted),
    /** `direct` or `transparent`. Empty means `direct`. */
    mode: field('Mode', text),
    config: field('Config', config, omitted),
    upstreams: field('Upstreams', list(upstream), omitted),
    meshGateway: field('MeshGateway', meshGateway),
    expose: field('Expose', expose),
    transparentProxy: field('TransparentProxy', transparentProxy),
    mutualTlsMode: field('MutualTLSMode', text, omitted),
    accessLogs: field('AccessLogs', accessLogs),
  },
  {
    ...snakeCase,
    jsonOrder: ['TransparentProxy', 'AccessLogs'],
    alsoAccepted: { LocalServicePorts: unsupported },
  },
)

export const serviceProxy: typeof proxyRecord = {
  ...proxyRecord,
  toJson: (proxy) => ({
    ...proxyRecord.toJson(proxy),
    ...(isZero(proxy.transparentProxy) && { TransparentProxy: undefined }),
    ...(isZero(proxy.accessLogs) && { AccessLogs: undefined }),
  }),
}

export const serviceConnect = record(
  { native: field('Native', flag, omitted) },
  // An agent has turned `SidecarService` into a service of its own before anything is stored.
  { ...snakeCase, unknown: 'ignored', ignored: ['SidecarService'] },
)

export type MeshGateway = TypeOf<typeof meshGateway>
export type TransparentProxy = TypeOf<typeof transparentProxy>
export type ExposePath = TypeOf<typeof exposePath>
export type Expose = TypeOf<typeof expose>
export type AccessLogs = TypeOf<typeof accessLogs>
export type Upstream = TypeOf<typeof upstream>
export type ServiceProxy = TypeOf<typeof serviceProxy>
export type ServiceConnect = TypeOf<typeof serviceConnect>

/** The default for an absent `proxy`, as on a gateway without settings. */
export const emptyProxy: ServiceProxy = serviceProxy.fromJson(undefined)

/** Whether it is a gateway, or a proxy with a destination. Release 0.3.0 stored proxies without one. */
export function isProxy({ kind, proxy }: { readonly kind: string; readonly proxy?: ServiceProxy }): boolean {
  return kind === proxyKind ? Boolean(proxy?.destinationServiceName) : gatewayKinds.includes(kind)
}

/** Whether a structure has only zero values. In a `config`, every key counts. */
export function isZero(value: unknown): boolean {
  if (!isObject(value)) return !value
  if (Array.isArray(value)) return value.length === 0
  return Object.entries(value).every(([key, each]) =>
    key === 'config' ? Object.keys(each as object).length === 0 : isZero(each),
  )
}

/** Undefined for a structure with only zero values, which Consul sends for every ordinary service. */
export function unlessZero<T>(type: Type<T>): Type<T | undefined> {
  const nullable = orNil(type)
  const kept = (value: T | undefined): T | undefined => (isZero(value) ? undefined : value)
  return {
    ...nullable,
    read: (value) => kept(nullable.read(value)),
    fromJson: (value, at) => kept(nullable.fromJson(value, at)),
  }
}
