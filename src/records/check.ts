/** The result of a health check in the catalog. */
import { formatDurationMs } from '../base/duration.ts'
import { fieldsOf, mapFields, numberOf, plain, valueOf } from '../formats/msgpack/value.ts'
import { asSent } from './as-sent.ts'
import { toMsgpack } from './convert.ts'
import { object } from './decode.ts'
import { field, internal, optional, record, stamps, type ObjectOf } from './record.ts'
import {
  anything,
  choice,
  count,
  dictionary,
  flag,
  isObject,
  list,
  milliseconds,
  orNil,
  text,
  texts,
  type Shape,
  type Type,
  type TypeOf,
} from './types.ts'

/** The definition fields that requests can set, in their stored order. */
const requested: Readonly<Record<string, Type<unknown>>> = {
  Interval: milliseconds,
  Timeout: milliseconds,
  DeregisterCriticalServiceAfter: milliseconds,
  HTTP: text,
  Method: text,
  Body: text,
  TLSServerName: text,
  Header: orNil(dictionary(texts)),
  TCP: text,
  UDP: text,
  GRPC: text,
  OSService: text,
  H2PING: text,
  TLSSkipVerify: flag,
  DisableRedirects: flag,
  TCPUseTLS: flag,
  GRPCUseTLS: flag,
  H2PingUseTLS: flag,
  PassingStatuses: list(count),
  BodyContains: text,
}

const readRequested = object(
  mapFields(requested, ({ fromJson }) => fromJson),
  { unknown: 'ignored' },
)

/** `TTL` only arrives with a Consul snapshot. */
const shapes = mapFields<Type<unknown>, Shape>({ ...requested, TTL: milliseconds }, ({ shape }) => shape)
const shape: Shape = { kind: 'object', fields: shapes }
const withNanoseconds = toMsgpack(shape)

/** We store a definition as JSON shows it: with Consul's names, durations as text, and no empty fields. */
const definition: typeof anything = {
  ...anything,
  shape,
  read(value) {
    const shown = Object.entries(fieldsOf(value)).map(([name, each]): [string, unknown] => {
      if (shapes[name]?.kind !== 'duration') return [name, plain(each)]
      return [name, each ? formatDurationMs(numberOf(each) / 1e6) : '']
    })
    return Object.fromEntries(shown.filter(([, each]) => !isEmpty(each)))
  },
  write: (value) => valueOf(withNanoseconds(value)),
  fromJson(value, at) {
    // Agent checks have no definition, and there are many of them.
    if (value === undefined || (isObject(value) && !Array.isArray(value) && isEmpty(value))) return {}
    const given = Object.entries(readRequested(value, at)).filter(([, each]) =>
      Array.isArray(each) ? each.length > 0 : each,
    )
    return Object.fromEntries(given.map(([name, each]) => [name, requested[name]?.toJson(each)]))
  },
}

function isEmpty(value: unknown): boolean {
  return isObject(value) ? Object.keys(value).length === 0 : !value
}

export const status = choice('critical', 'warning', 'passing')

const result = {
  id: field('CheckID', text),
  name: field('Name', text),
  status: field('Status', status),
  notes: field('Notes', text),
  output: field('Output', text),
  /** Empty for a check of the node itself. */
  serviceId: field('ServiceID', text),
}

const method = {
  /** `ttl`, `http`, `tcp`, …, or empty if unknown. */
  type: field('Type', text),
  /** In the format of the API, e.g. `10s`. Empty if there is none. */
  interval: field('Interval', text),
  timeout: field('Timeout', text),
  /** Instructions for an external monitor, which the catalog only stores. Empty for the checks of agents. */
  definition: field('Definition', definition),
  /** Only for `serfHealth` of a restored Consul agent, until an agent of ours takes over its node. */
  isFromConsul: optional(internal(flag)),
  /** Only for a failed `serfHealth`: the gossip tag `process` of the agent that fell silent. */
  process: optional(internal(text)),
  /** As for a service. */
  isOwned: optional(internal(flag)),
  asSent,
}

export const checkFields = { ...result, ...method }

export const check = record(
  {
    node: field('Node', text),
    ...result,
    /** Copied from the service that the check belongs to. */
    serviceName: field('ServiceName', text),
    serviceTags: field('ServiceTags', texts),
    ...method,
    ...stamps,
  },
  // The port of a proxy in the service mesh.
  { ignored: ['ExposedPort'] },
)

export type CheckStatus = TypeOf<typeof status>
export interface CheckData extends ObjectOf<typeof checkFields> {}
export interface CheckRecord extends TypeOf<typeof check> {}
