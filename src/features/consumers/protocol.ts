/** The messages with which servers query agents for their readers, and agents report them. */
import { failure } from '../../base/failure.ts'
import { jsonExcess } from '../../formats/json-limits.ts'

const kinds = ['service', 'query', 'key', 'prefix'] as const
const vias = ['http', 'stream', 'dns', 'watch', 'agent'] as const
/** The topic `services` means all services. */
const topics = ['service', 'key', 'missing', 'services'] as const

export type Kind = (typeof kinds)[number]
export type Via = (typeof vias)[number]

/** The subject whose consumers are requested. Service names are lower case. */
export interface Subject {
  readonly topic: (typeof topics)[number]
  readonly name: string
}

export interface Row {
  readonly kind: Kind
  readonly name: string
  readonly via: Via
  readonly address: string
  readonly accessorId: string
  /** An age instead of a timestamp, because host clocks differ. */
  readonly ageMs: number
  readonly isWatching: boolean
  readonly index: number
  /** Only for xDS clients: the service that the client acts for, or empty. Their `via` is `watch`. */
  readonly xdsCaller?: string | undefined
}

export interface Report {
  readonly node: string
  readonly rows: readonly Row[]
}

export const gossipQueryName = 'proconsul:consumers'
/** Its payload is a namespace, a space and a question. The other query has no namespace, and asks about `default`. */
export const namespacedQueryName = 'proconsul:ns-consumers'
/** An agent's gossip response. `partial` also means that no server accepted the report. */
export type Outcome = 'complete' | 'partial'

/** Reads of longer names are not recorded. */
export const nameLengthMax = 1_024
export const reportRowsMax = 2_000
/** The number of characters of a name that fit into a gossip query. */
const askedLengthMax = 150

export function encodeQuestion(id: string, { topic, name }: Subject): Buffer {
  return Buffer.from(`${id} ${topic} ${Array.from(name).slice(0, askedLengthMax).join('')}`)
}

/** The name may be truncated. The payload is untrusted, because any pool member can send it. */
export function decodeQuestion(
  payload: Buffer,
): { readonly id: string; readonly subject: Subject } | undefined {
  const [, id, topic = '', name = ''] = /^([0-9a-f-]{36}) (\w+) (.*)$/s.exec(payload.toString()) ?? []
  return id !== undefined && isTopic(topic) ? { id, subject: { topic, name } } : undefined
}

export const inNamespace = (namespace: string, question: Buffer): Buffer =>
  Buffer.concat([Buffer.from(`${namespace} `), question])

export function splitNamespace(payload: Buffer): readonly [namespace: string, question: Buffer] {
  const at = payload.indexOf(' ')
  return [payload.toString('latin1', 0, at), payload.subarray(at + 1)]
}

export const isTopic = (text: string): text is Subject['topic'] => topics.some((each) => each === text)

/** Selects a superset of the consumers. Only servers know what exists, and where a prepared query leads. */
export function mayConcern(
  { topic, name: asked }: Subject,
  { kind, name, isEmpty }: { readonly kind: Kind; readonly name: string; readonly isEmpty: boolean },
): boolean {
  const isOfKeys = kind === 'key' || kind === 'prefix'
  if (isOfKeys !== (topic === 'key')) return false
  if (kind === 'query' || topic === 'services') return true
  if (topic === 'missing') return isEmpty
  if (asked.length >= askedLengthMax && name.startsWith(asked)) return true
  return kind === 'prefix' ? asked.startsWith(name) : asked === name
}

/** Throws `api.bad-request`. */
export function decodeReport(body: Buffer): Report {
  const { node, rows } = parse(body)
  if (isText(node) && Array.isArray(rows) && rows.length <= reportRowsMax && rows.every(isRow))
    return { node, rows: rows.map(withoutOtherFields) }
  const reason = `the body is not an agent report with at most ${reportRowsMax} readers`
  throw failure('api.bad-request', { reason })
}

function parse(body: Buffer): Readonly<Record<string, unknown>> {
  if (jsonExcess(body) !== undefined) return {}
  try {
    return Object(JSON.parse(body.toString())) as Record<string, unknown>
  } catch {
    return {}
  }
}

const isText = (value: unknown): value is string => typeof value === 'string' && value.length <= nameLengthMax
const isCount = (value: unknown, max: number): boolean =>
  typeof value === 'number' && value >= 0 && value <= max

function isRow(value: unknown): value is Row {
  const row = Object(value) as Row
  return (
    kinds.includes(row.kind) &&
    vias.includes(row.via) &&
    [row.name, row.address, row.accessorId].every(isText) &&
    isCount(row.ageMs, 2 ** 32) &&
    isCount(row.index, Number.MAX_SAFE_INTEGER) &&
    typeof row.isWatching === 'boolean' &&
    isText(row.xdsCaller ?? '')
  )
}

function withoutOtherFields(row: Row): Row {
  const { kind, name, via, address, accessorId, ageMs, isWatching, index, xdsCaller } = row
  return {
    kind,
    name,
    via,
    address,
    accessorId,
    ageMs,
    isWatching,
    index,
    ...(isText(xdsCaller) && { xdsCaller }),
  }
}
