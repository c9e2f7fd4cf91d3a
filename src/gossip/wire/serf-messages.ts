/** serf's messages, which memberlist carries as user data, and the tags of a member. */
import { Malformed } from '../../formats/msgpack/malformed.ts'
import { query, readRelay, response, type Relay } from './query-messages.ts'
import { Reader } from '../../formats/msgpack/reader.ts'
import {
  boolean,
  bytes,
  dictionary,
  encodeTyped,
  field,
  list,
  optional,
  struct,
  text,
  uint16,
  uint32,
  uint53,
  uint8,
  attempt,
  type Of,
} from './struct.ts'
import { swimType } from './swim-messages.ts'
import { Writer } from '../../formats/msgpack/writer.ts'

export const serfType = {
  leave: 0,
  join: 1,
  pushPull: 2,
  userEvent: 3,
  query: 4,
  response: 5,
  conflict: 6,
  relay: 9,
} as const
const tagsMagic = 0xff

const join = struct({ lTime: field('LTime', uint53), node: field('Node', text) })

const leave = struct({
  lTime: field('LTime', uint53),
  node: field('Node', text),
  prune: field('Prune', boolean),
})

const userEvent = struct({
  lTime: field('LTime', uint53),
  name: field('Name', text),
  payload: field('Payload', bytes),
  cc: field('CC', boolean),
})

const structs = { join, leave, userEvent, query, response }
const kindOfType = new Map(Object.keys(structs).map((kind) => [serfType[kind as SerfKind], kind as SerfKind]))

type SerfKind = keyof typeof structs
type SerfBody<K extends SerfKind> = Of<(typeof structs)[K]>
export type JoinIntent = SerfBody<'join'>
export type LeaveIntent = SerfBody<'leave'>
export type EventMessage = SerfBody<'userEvent'>

export type SerfMessage =
  | { readonly [K in SerfKind]: { readonly kind: K; readonly body: SerfBody<K> } }[SerfKind]
  | { readonly kind: 'relay'; readonly body: Relay }

/** Returns undefined for malformed messages, and for those that a member may ignore. */
export function decodeSerf(payload: Buffer): SerfMessage | undefined {
  const reader = new Reader(payload, 1)
  if (payload[0] === serfType.relay) return attempt(() => ({ kind: 'relay', body: readRelay(reader) }))
  const kind = kindOfType.get(payload[0] as never)
  if (!kind) return undefined
  return attempt(() => ({ kind, body: structs[kind].read(reader) }) as SerfMessage)
}

export function encodeSerf<K extends SerfKind>(kind: K, body: SerfBody<K>): Buffer {
  return encodeTyped(serfType[kind], structs[kind] as never, body)
}

/** Wraps a serf message for memberlist. */
export function asUserMessage(payload: Buffer): Buffer {
  return Buffer.concat([Buffer.of(swimType.user), payload])
}

/** The events with one Lamport time. Serf sends nil for empty slots. We omit them. */
const eventSlot = struct({
  lTime: field('LTime', uint53),
  events: field('Events', list(struct({ name: field('Name', text), payload: field('Payload', bytes) }))),
})

/** serf's part of a push/pull. */
const sharedState = struct({
  lTime: field('LTime', uint53),
  statusLTimes: field('StatusLTimes', dictionary(uint53)),
  leftMembers: field('LeftMembers', list(text)),
  eventLTime: field('EventLTime', uint53),
  events: field('Events', list(eventSlot)),
  queryLTime: field('QueryLTime', uint53),
  /** Only in Proconsul: the sender can complete a state that has `partOf`. */
  acceptsPart: optional('AcceptsPart', boolean),
  /** Only in Proconsul: this state lacks members, and the pool has so many live ones. */
  partOf: optional('PartOf', uint32),
})
export type SharedState = Of<typeof sharedState>
/** Serf skips these fields. */
export type ShortJoinFields = Partial<Pick<SharedState, 'acceptsPart' | 'partOf'>>

export function encodeSharedState(state: Omit<SharedState, keyof ShortJoinFields> & ShortJoinFields): Buffer {
  return encodeTyped(serfType.pushPull, sharedState, { ...sharedState.zero, ...state })
}

export function decodeSharedState(payload: Buffer): SharedState | undefined {
  if (payload[0] !== serfType.pushPull) return undefined
  const state = attempt(() => sharedState.read(new Reader(payload, 1)))
  return state && { ...state, events: state.events.filter(({ events }) => events.length > 0) }
}

/** A member as described in the answer to a name conflict. */
const conflictMember = struct({
  name: field('Name', text),
  addr: field('Addr', bytes),
  port: field('Port', uint16),
  tags: field('Tags', dictionary(text)),
  status: field('Status', uint8),
  protocolMin: field('ProtocolMin', uint8),
  protocolMax: field('ProtocolMax', uint8),
  protocolCur: field('ProtocolCur', uint8),
  delegateMin: field('DelegateMin', uint8),
  delegateMax: field('DelegateMax', uint8),
  delegateCur: field('DelegateCur', uint8),
})
export type ConflictMember = Of<typeof conflictMember>

/** `member` is undefined if the name is unknown. */
export function encodeConflictAnswer(member: ConflictMember | undefined): Buffer {
  return member ? encodeTyped(serfType.conflict, conflictMember, member) : Buffer.of(serfType.conflict, 0xc0)
}

/** Returns undefined if the answer is malformed or contains no member. */
export function decodeConflictAnswer(payload: Buffer): ConflictMember | undefined {
  const reader = new Reader(payload, 1)
  if (payload[0] !== serfType.conflict) return undefined
  return attempt(() => (reader.nil() ? undefined : conflictMember.read(reader)))
}

export type Tags = Readonly<Record<string, string>>
const tagMap = dictionary(text)

export function encodeTags(tags: Tags): Buffer {
  const writer = new Writer()
  writer.byte(tagsMagic)
  tagMap.write(writer, new Map(Object.entries(tags)))
  return writer.finish()
}

/** Returns undefined if malformed. Before serf 3, the whole text was the value of the tag `role`. */
export function decodeTags(meta: Buffer): Tags | undefined {
  if (meta[0] !== tagsMagic) return { role: meta.toString('utf8') }
  return attempt(() => {
    const reader = new Reader(meta, 1)
    const tags = tagMap.read(reader)
    if (reader.offset !== meta.length) throw new Malformed('bytes follow the tags')
    // fromEntries defines own properties, so a tag named `__proto__` is harmless.
    return Object.fromEntries(tags)
  })
}
