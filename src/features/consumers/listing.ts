/** Turns reported readers into the entries that a caller may see. */
import type { Fields } from '../../api/filter/fields.ts'
import type { Rights } from '../../api/rights.ts'
import { compareText } from '../../base/order.ts'
import type { Authorizer } from '../../ports/access.ts'
import { foldCase } from '../../state/topics.ts'
import type { StateReader } from '../../state/index.ts'
import { preparedQueryFor } from '../queries/table.ts'
import { rendered } from '../queries/template.ts'
import type { Row, Subject, Via } from './protocol.ts'

export interface Consumer extends Details {
  readonly Node: string
  readonly Address: string
  readonly AccessorID: string
  readonly Via: Via | 'xds' | 'share' | 'export'
  readonly LastSeen: string
  readonly Watching: boolean
}

interface Details {
  readonly Service?: string
  readonly Caller?: string
  readonly Peer?: string
  readonly PeerNamespace?: string
  readonly Query?: string
  readonly Prefix?: string
  readonly Index?: number
  readonly UpToDate?: boolean
}

const text = { kind: 'text' } as const
const flag = { kind: 'flag' } as const

export const consumerFields: Fields = {
  Node: text,
  Address: text,
  AccessorID: text,
  Via: text,
  LastSeen: text,
  Watching: flag,
  Service: text,
  Caller: text,
  Peer: text,
  PeerNamespace: text,
  Query: text,
  Prefix: text,
  Index: { kind: 'number' },
  UpToDate: flag,
}

/** Filters need a value for each field. */
export const absentDetails: Required<Details> = {
  Service: '',
  Caller: '',
  Peer: '',
  PeerNamespace: '',
  Query: '',
  Prefix: '',
  Index: 0,
  UpToDate: false,
}

export interface View {
  readonly subject: Subject
  readonly state: StateReader
  readonly rights: Rights
  /** The permissions of a reader, if they are known. */
  readonly authorizerOf: (accessorId: string) => Authorizer | undefined
  readonly wallNowMs: number
}

/** The returned function yields undefined for readers of another subject, and `hidden` for readers that the caller may not see. */
export function describer(view: View): (node: string, row: Row) => Consumer | 'hidden' | undefined {
  const { subject, rights, wallNowMs } = view
  const detailsOf = subject.topic === 'key' ? keyDetails(view) : serviceDetails(view)
  const seesAllNodes = rights.authorizer?.allowsAllBelow('node', 'read', '') ?? true
  return (node, row) => {
    const details = detailsOf(row)
    if (!details) return undefined
    if (!(node === '' ? seesAllNodes : rights.allows('node', 'read', node))) return 'hidden'
    if (details.Service !== undefined && !rights.allows('service', 'read', details.Service)) return 'hidden'
    const { address: Address, accessorId: AccessorID, isWatching: Watching, xdsCaller: Caller } = row
    const Via = Caller === undefined ? row.via : 'xds'
    const caller = Caller && rights.allows('service', 'read', Caller) ? { Caller } : {}
    const LastSeen = new Date(wallNowMs - row.ageMs).toISOString()
    return { Node: node, Address, AccessorID, Via, LastSeen, Watching, ...caller, ...details }
  }
}

function keyDetails({
  subject: { name: key },
  state,
  authorizerOf,
}: View): (row: Row) => Details | undefined {
  const { value, index: absentSince } = state.kv(key).run()
  const current = value?.modifyIndex ?? absentSince
  return ({ kind, name, index, accessorId }) => {
    const version = { Index: index, UpToDate: index >= current && !state.isUndone(index) }
    if (kind !== 'prefix') return kind === 'key' && name === key ? version : undefined
    // A prefix read omits the keys that the reader may not read.
    const hasGot = key.startsWith(name) && (authorizerOf(accessorId)?.allows('key', 'read', key) ?? true)
    return hasGot ? { ...version, Prefix: name } : undefined
  }
}

function serviceDetails(view: View): (row: Row) => Details | undefined {
  const { subject, state } = view
  const known = new Map<string, Details | undefined>()
  const find = ({ kind, name }: Row): Details | undefined => {
    const target =
      kind === 'query' ? targetOf(name, view) : kind === 'service' ? { Service: name } : undefined
    if (!target) return undefined
    const { Service, ...rest } = target
    if (subject.topic === 'service') return foldCase(Service) === subject.name ? rest : undefined
    return subject.topic === 'services' || state.discovered(Service).run().value.length === 0
      ? target
      : undefined
  }
  return (row) => {
    const key = `${row.kind} ${row.name}`
    return known.getOrInsertComputed(key, () => find(row))
  }
}

/** Whoever knows the name or ID of a query can run it with the query's token, so both need a permission. */
function targetOf(asked: string, { state, rights }: View): { Service: string; Query: string } | undefined {
  const query = preparedQueryFor(state, asked).run().value
  if (!query) return undefined
  const name = query.template.type === '' ? query.name : asked
  const isShown = name === '' ? rights.allows('acl', 'write') : rights.allows('query', 'read', name)
  return { Service: rendered(query, asked).search.service, Query: isShown ? name || query.id : '<hidden>' }
}

/** Returns one entry per reader, most recent first. If a reader has several open watches, the lagging one is shown. */
export function merge(consumers: readonly Consumer[]): readonly Consumer[] {
  const byReader = new Map<string, Consumer>()
  for (const each of consumers) {
    const { Node, Address, AccessorID, Via, Service, Caller, Query, Prefix } = each
    const key = JSON.stringify([Node, Address, AccessorID, Via, Service, Caller, Query, Prefix])
    const other = byReader.get(key)
    if (!other || replaces(each, other)) byReader.set(key, each)
  }
  return [...byReader.values()].sort(
    (a, b) => compareText(b.LastSeen, a.LastSeen) || compareText(a.Node, b.Node),
  )
}

function replaces(one: Consumer, other: Consumer): boolean {
  if (one.Watching !== other.Watching) return one.Watching
  return one.Watching ? (one.Index ?? 0) < (other.Index ?? 0) : one.LastSeen > other.LastSeen
}
