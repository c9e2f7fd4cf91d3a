/** serf's queries and responses, with fields in Go's declaration order. */
import type { Address } from '../../base/address.ts'
import { formatIp, parseIp } from '../../base/ip.ts'
import { Malformed } from '../../formats/msgpack/malformed.ts'
import { Reader } from '../../formats/msgpack/reader.ts'
import {
  attempt,
  bytes,
  encodeTyped,
  field,
  list,
  struct,
  text,
  uint16,
  uint32,
  uint53,
  uint8,
  type Of,
} from './struct.ts'

export const queryFlag = {
  /** In a query, requests acknowledgements. In a response, marks one. */
  ack: 1,
  noRebroadcast: 2,
} as const

export const query = struct({
  lTime: field('LTime', uint53),
  id: field('ID', uint32),
  /** Where to send answers. */
  addr: field('Addr', bytes),
  port: field('Port', uint16),
  sourceNode: field('SourceNode', text),
  filters: field('Filters', list(bytes)),
  flags: field('Flags', uint32),
  relayFactor: field('RelayFactor', uint8),
  timeoutNs: field('Timeout', uint53),
  name: field('Name', text),
  payload: field('Payload', bytes),
})
export type QueryMessage = Of<typeof query>

export const response = struct({
  lTime: field('LTime', uint53),
  id: field('ID', uint32),
  from: field('From', text),
  flags: field('Flags', uint32),
  payload: field('Payload', bytes),
})
export type ResponseMessage = Of<typeof response>

const relayHead = struct({
  to: field(
    'DestAddr',
    struct({ ip: field('IP', bytes), port: field('Port', uint16), zone: field('Zone', text) }),
  ),
  node: field('DestName', text),
})

/** A message to be relayed to another member. */
export interface Relay {
  readonly to: Address
  /** Includes its type byte. */
  readonly message: Buffer
}

export function readRelay(reader: Reader): Relay {
  const { to } = relayHead.read(reader)
  const host = formatIp(to.ip)
  if (host === undefined || to.port === 0) throw new Malformed('a relayed message without an address')
  return { to: { host, port: to.port }, message: reader.bytes.subarray(reader.offset) }
}

export function encodeRelay(type: number, to: Address & { readonly node: string }, message: Buffer): Buffer {
  const ip = parseIp(to.host) ?? Buffer.alloc(0)
  const head = encodeTyped(type, relayHead, { to: { ip, port: to.port, zone: '' }, node: to.node })
  return Buffer.concat([head, message])
}

const filterType = { nodes: 0, tag: 1 } as const
const names = list(text)
const tagPattern = struct({ tag: field('Tag', text), pattern: field('Expr', text) })

export type QueryFilter =
  | { readonly kind: 'nodes'; readonly names: readonly string[] }
  | { readonly kind: 'tag'; readonly tag: string; readonly pattern: string }

export function encodeFilter(filter: QueryFilter): Buffer {
  return filter.kind === 'nodes'
    ? encodeTyped(filterType.nodes, names, filter.names)
    : encodeTyped(filterType.tag, tagPattern, filter)
}

/** Returns undefined if the filter is malformed or of an unknown type. */
export function decodeFilter(filter: Buffer): QueryFilter | undefined {
  const reader = new Reader(filter, 1)
  if (filter[0] === filterType.nodes) return attempt(() => ({ kind: 'nodes', names: names.read(reader) }))
  if (filter[0] === filterType.tag) return attempt(() => ({ kind: 'tag', ...tagPattern.read(reader) }))
  return undefined
}
