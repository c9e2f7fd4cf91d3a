import type { Coordinate } from '../../domain/coordinate.ts'
import type {
  AutopilotRecord,
  CheckRecord,
  KvRecord,
  NodeRecord,
  ServiceRecord,
  LockDelay,
  SessionRecord,
  Stamped,
} from '../records.ts'
import {
  byKind,
  type IndexOffset,
  type IndexRow,
  type KeyRow,
  type MarkRow,
  type VersionRow,
} from './snapshot-format.ts'
import { SnapshotReader } from './snapshot-reader.ts'
import type { KeyVersion, VersionLimits } from '../tables/key-versions.ts'
import { recordOf, versionOf } from './snapshot-restore.ts'
import { Schema, type TableKind } from '../schema/schema.ts'
import type { Table } from '../schema/table.ts'

/** A snapshot record in a form for users and tools. */
export type ListedRecord = { readonly bytes: number } & (
  | { readonly type: 'key' | 'deleted-key'; readonly record: KvRecord }
  | { readonly type: 'key-version'; readonly record: KeyVersion }
  | { readonly type: 'key-version-limits'; readonly record: VersionLimits }
  | { readonly type: 'node'; readonly record: NodeRecord }
  | { readonly type: 'service'; readonly record: ServiceRecord }
  | { readonly type: 'check'; readonly record: CheckRecord }
  | { readonly type: 'coordinate'; readonly record: Coordinate }
  | { readonly type: 'autopilot'; readonly record: AutopilotRecord }
  | { readonly type: 'session'; readonly record: SessionRecord }
  | { readonly type: 'lock-delay'; readonly record: LockDelay }
  | { readonly type: 'declared'; readonly table: Table; readonly record: Stamped }
  | { readonly type: 'index'; readonly record: { readonly name: string; readonly index: number } }
)

/**
 * `take` receives every record except those about the snapshot itself. Both methods throw `snapshot.damaged`.
 */
export function readSnapshot(
  tables: readonly Table[],
  take: (record: ListedRecord) => void,
): Pick<SnapshotReader, 'add' | 'end'> {
  const schema = new Schema(tables)
  return new SnapshotReader(schema, (kind, body, bytes) => {
    const declared = schema.kind(kind)
    const listed = declared ? listedOf(declared, body) : listers.get(kind)?.(body as never)
    if (listed) take({ bytes, ...listed } as ListedRecord)
  })
}

interface Listed {
  readonly type: ListedRecord['type']
  readonly table?: Table
  readonly record: unknown
}

const as =
  (type: Listed['type']) =>
  (record: unknown): Listed => ({ type, record })
const indexRow = ([name, index]: IndexRow): Listed => ({ type: 'index', record: { name, index } })

function listedOf({ table, mark }: TableKind, body: unknown): Listed {
  return mark ? indexRow([mark.name, (body as MarkRow).index]) : { type: 'declared', table, record: body }
}

const listers = byKind<(body: never) => Listed | undefined>({
  head: () => undefined,
  end: () => undefined,
  key(row: KeyRow) {
    const record = recordOf(row)
    return { type: record.createIndex === 0 ? 'deleted-key' : 'key', record }
  },
  keyVersion: (row: VersionRow) => ({ type: 'key-version', record: versionOf(row) }),
  versionLimits: as('key-version-limits'),
  node: as('node'),
  service: as('service'),
  check: as('check'),
  coordinate: as('coordinate'),
  autopilot: as('autopilot'),
  session: as('session'),
  lockDelay: as('lock-delay'),
  indexOffset: ({ offset }: IndexOffset) => indexRow(['offset', offset]),
  endedKey: indexRow,
  endedPrefix: indexRow,
  scope: indexRow,
  endedScope: indexRow,
})
