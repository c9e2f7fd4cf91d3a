/** Converts each query's result to a list of rows for transfer, and back. Most rows are records. */
import type { NodeWithServices } from '../../state/reader.ts'
import type { KvRecord, NodeRecord, ServiceRecord } from '../../state/records.ts'
import type { Kind } from './protocol.ts'

interface Shape<Value> {
  /** A row that has not changed is the same object or string as before. */
  split(value: Value): readonly unknown[]
  join(rows: readonly unknown[]): Value
  /** For rows that JSON cannot hold as they are. */
  encode?(row: never): unknown
  decode?(sent: never): unknown
}

const list: Shape<readonly unknown[]> = { split: (rows) => rows, join: (rows) => rows }

const services: Shape<ReadonlyMap<string, readonly string[]>> = {
  split: (tags) => Array.from(tags, (entry) => JSON.stringify(entry)),
  join: (rows) => new Map(rows.map((row) => JSON.parse(row as string) as [string, string[]])),
}

const node: Shape<NodeWithServices | undefined> = {
  split: (found) => (found ? [found.node, ...found.services] : []),
  join: ([first, ...rest]) =>
    first ? { node: first as NodeRecord, services: rest as ServiceRecord[] } : undefined,
}

type SentKey = Omit<KvRecord, 'value' | 'flags'> & {
  readonly value: string | undefined
  readonly flags: number | string
}

const keyRows = {
  encode: ({ value, flags, ...rest }: KvRecord): SentKey => ({
    ...rest,
    value: value?.toString('base64'),
    flags: typeof flags === 'bigint' ? String(flags) : flags,
  }),
  decode: ({ value, flags, ...rest }: SentKey): KvRecord => ({
    ...rest,
    value: value === undefined ? undefined : Buffer.from(value, 'base64'),
    flags: typeof flags === 'string' ? BigInt(flags) : flags,
  }),
}

const key: Shape<unknown> = { ...keyRows, split: (found) => (found ? [found] : []), join: ([first]) => first }

export const shapes: Readonly<Record<Kind, Shape<unknown>>> = {
  service: list,
  'service-checks': list,
  services,
  node,
  'node-checks': list,
  nodes: list,
  checks: list,
  key,
  prefix: { ...list, ...keyRows },
  rights: list,
  reply: list,
}
