/** An instance of a service in the catalog. */
import { asSent } from './as-sent.ts'
import { small } from './decode.ts'
import { field, optional, record, stamps, type ObjectOf, type Stamped } from './record.ts'
import {
  count,
  dictionary,
  flag,
  labels,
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

export const serviceFields = {
  id: field('ID', text),
  name: field('Service', text),
  kind: field('Kind', text, { empty: 'omitted' }),
  tags: field('Tags', texts),
  /** If empty, the address of the node applies. */
  address: field('Address', text),
  port: field('Port', port),
  /** A Unix socket on its node that the service listens on instead of a port. */
  socketPath: optional(field('SocketPath', text)),
  /** Region and zone of a cloud provider. */
  locality: optional(field('Locality', orNil(locality))),
  taggedAddresses: field('TaggedAddresses', orNil(dictionary(serviceAddress)), { empty: 'omitted' }),
  meta: field('Meta', labels),
  weights: field('Weights', weights),
  enableTagOverride: field('EnableTagOverride', flag),
  asSent,
}

export type ServiceAddress = TypeOf<typeof serviceAddress>
export interface ServiceData extends ObjectOf<typeof serviceFields> {}
export interface ServiceRecord extends ServiceData, Stamped {
  readonly node: string
}

/** Snapshots of Consul, and those converted from them, have these two fields last. */
const { socketPath, locality: place, ...others } = serviceFields

export const service = record(
  { ...others, socketPath, locality: place, ...stamps },
  // Only proxies and gateways have these, and `migrate` reports them by their kind.
  { ignored: ['Proxy', 'LocallyRegisteredAsSidecar'] },
)
