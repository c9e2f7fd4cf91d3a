/** An instance of a service in the catalog. */
import type { ShownWeights } from '../domain/traffic.ts'
import { parseExact } from '../formats/exact-json.ts'
import { asSent } from './as-sent.ts'
import { membersOf, small } from './decode.ts'
import { serviceConnect, serviceProxy, unlessZero } from './proxy.ts'
import { field, internal, optional, record, stamps, type ObjectOf, type Stamped } from './record.ts'
import {
  count,
  dictionary,
  flag,
  labels,
  list,
  number,
  orNil,
  text,
  texts,
  type Type,
  type TypeOf,
} from './types.ts'

const weight: Type<number> = { ...number, fromJson: small }

/** Consul accepts negative ports, which some frameworks send for none. */
export const port: Type<number> = {
  ...count,
  read: (value) => Math.max(0, count.read(value)),
  fromJson: small,
}

export const serviceAddress = record(
  // Snapshots of older releases may have a negative port here.
  { address: field('Address', text), port: field('Port', { ...port, accepts: number.accepts }) },
  { snakeCase: true },
)
export const locality = record(
  { region: field('Region', text), zone: field('Zone', text) },
  { snakeCase: true },
)
export const weights = record({ passing: field('Passing', weight), warning: field('Warning', weight) })

const namedPort = record({
  name: field('Name', text),
  port: field('Port', port),
  isDefault: field('Default', flag),
})

export const serviceFields = {
  id: field('ID', text),
  name: field('Service', text),
  kind: field('Kind', text, { empty: 'omitted' }),
  tags: field('Tags', texts),
  /** If empty, the address of the node applies. */
  address: field('Address', text),
  /** For a service with named ports, the default one. */
  port: field('Port', port),
  ports: optional(field('Ports', list(namedPort))),
  /** A Unix socket on its node that the service listens on instead of a port. */
  socketPath: optional(field('SocketPath', text)),
  /** Region and zone of a cloud provider. */
  locality: optional(field('Locality', orNil(locality))),
  taggedAddresses: field('TaggedAddresses', orNil(dictionary(serviceAddress)), { empty: 'omitted' }),
  meta: field('Meta', labels),
  weights: field('Weights', weights),
  enableTagOverride: field('EnableTagOverride', flag),
  /** `proxy` is absent for a gateway without settings, and `connect` unless it is native. */
  proxy: optional(field('Proxy', unlessZero(serviceProxy))),
  connect: optional(field('Connect', unlessZero(serviceConnect))),
  /** The node's agent has written it, so its inventory may remove it. */
  isOwned: optional(internal(flag)),
  asSent,
}

export type ServiceAddress = TypeOf<typeof serviceAddress>
export type NamedPort = TypeOf<typeof namedPort>
export interface ServiceData extends ObjectOf<typeof serviceFields> {
  readonly weights: ShownWeights
}
export interface ServiceRecord extends ServiceData, Stamped {
  readonly node: string
}

/** Consul snapshots, and those converted from them, have these two fields last. */
const { socketPath, locality: place, ...others } = serviceFields

export const service = record(
  { ...others, socketPath, locality: place, ...stamps },
  { ignored: ['LocallyRegisteredAsSidecar'] },
)

/** Consul leaves `Port` at 0 beside named ports. We fill it in, so that readers who only know that field find the service. */
export function withDefaultPort<T extends Pick<ServiceData, 'port' | 'ports'>>(data: T): T {
  const { ports } = data
  if (!ports || data.port !== 0) return data
  return { ...data, port: (ports.find(({ isDefault }) => isDefault) ?? ports[0])?.port ?? 0 }
}

type Level4Fields = Pick<ServiceData, 'ports' | 'proxy' | 'connect'>

export function hasLevel4Fields({ ports, proxy, connect }: Level4Fields): boolean {
  return ports !== undefined || proxy !== undefined || connect !== undefined
}

/** Below format level 4, `Proxy` and `Connect` of Consul agents are only in `asSent`. Returns `data` if nothing is missing. */
export function withSentProxy<T extends ServiceData>(data: T): T {
  if (data.asSent === undefined || data.proxy || data.connect) return data
  const sent = membersOf(parseExact(data.asSent))
  const proxy = serviceFields.proxy.type.fromJson(sent['Proxy'])
  const connect = serviceFields.connect.type.fromJson(sent['Connect'])
  return proxy || connect ? { ...data, ...(proxy && { proxy }), ...(connect && { connect }) } : data
}
