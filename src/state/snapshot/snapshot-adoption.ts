/**
 * A snapshot of another cluster, or of this one before it was set up again, may contain indexes that our log has not reached. Later
 * writes must not appear older than the restored data, and clients may use the indexes for check-and-set. They are therefore preserved,
 * and all later entries are counted from there (`indexOffset`).
 */
import { failure } from '../../base/failure.ts'
import { withSentProxy } from '../../records/service.ts'
import { BlockWriter } from './blocks.ts'
import { encodeFrames, type Frame } from './frames.ts'
import type { LockDelay, ServiceRecord, Stamped } from '../records.ts'
import {
  byKind,
  kinds,
  type End,
  type Head,
  type IndexOffset,
  type IndexRow,
  type KeyRow,
  type MarkRow,
  type VersionRow,
} from './snapshot-format.ts'
import { PreservedRecords } from './preserved-records.ts'
import { SnapshotReader } from './snapshot-reader.ts'
import { SnapshotFootprint } from '../usage/snapshot-footprint.ts'
import { recordBytes } from '../usage/footprint.ts'
import type { Schema } from '../schema/schema.ts'
import type { Restore, Table, TableRef } from '../schema/table.ts'
import { tableTopic } from '../schema/table-topics.ts'

/** Sees each valid record, as it was saved. */
export type OnRecord = (kind: number, body: unknown) => void

export interface Owner {
  /** The last entry of our log. */
  readonly position: number
  readonly indexOffset: number
  /** Permanent properties of this cluster, which no snapshot changes. */
  readonly metadata: Head['metadata']
  /** The properties that the cluster takes from the snapshot, unless it has them. */
  readonly inherited: readonly string[]
  /** The format level of this cluster, which the snapshot gets. Records of a higher one are refused. */
  readonly formatLevel: number
  readonly restore?: Restore | undefined
  readonly onRecord?: OnRecord | undefined
  /** Returns the cluster's current records in a table. */
  recordsOf(table: Table): readonly Stamped[]
}

export interface AdoptionOptions {
  /** Properties that the cluster gets in the same step as the records, unless it has them. */
  readonly metadata?: Head['metadata'] | undefined
  /** To test a snapshot before the cluster has a level. */
  readonly formatLevel?: number
  /** With it, tables may record the restore: see `afterRestore`. */
  readonly restore?: Restore
  /** Replaces the present offset as the lowest one. */
  readonly indexOffset?: number
  readonly onRecord?: OnRecord
}

/** Both methods throw `snapshot.damaged`. The output up to then is unusable. */
export interface Adoption {
  add(chunk: Buffer): Iterable<Buffer>
  /** Throws if the snapshot was incomplete. */
  end(): void
  /** The memory that the records read so far will take. */
  recordBytes(): number
  /** The offset that the restored state will have, once the head was read. */
  indexOffset(): number
}

export function adoption(schema: Schema, owner: Owner): Adoption {
  let frames: Frame[] = []
  let offset = owner.indexOffset
  let count = 0
  let savedLevel = 0
  const footprint = new SnapshotFootprint()
  const lower: Lower = (index) => Math.min(index, owner.position + offset)
  const add = (kind: number, body: unknown): void => {
    frames.push([kind, body])
    footprint.add(kind, body)
    count += 1
  }
  const renewed = new Set(schema.tables.filter(({ isNewAfterRestore }) => isNewAfterRestore).map(tableTopic))
  const held = heldTables(schema, owner)
  const heldTopics = new Set([...held.keys()].map(tableTopic))
  let preserved: PreservedRecords | undefined
  const reader = new SnapshotReader(schema, (kind, body) => {
    owner.onRecord?.(kind, body)
    // The offset of this cluster follows the head instead, so the records are recounted.
    if (kind === kinds.indexOffset) return
    if (kind === kinds.head)
      [savedLevel, preserved] = [(body as Head).format, owner.restore && new PreservedRecords(schema, owner)]
    if (kind === kinds.end) {
      for (const frame of framesAfterRestore(schema, held, owner, offset, savedLevel)) add(...frame)
      for (const frame of preserved?.frames() ?? []) add(...frame)
      return add(kind, { records: count } satisfies End)
    }
    const topic = kind === kinds.scope ? (body as IndexRow)[0] : ''
    if (renewed.has(topic)) return add(kind, [topic, owner.position + offset] satisfies IndexRow)
    if (heldTopics.has(topic)) return
    const declared = schema.kind(kind)
    if (declared && !declared.mark && preserved?.displaces(declared.table, body as Stamped)) return
    const needed = schema.levelOfKind(kind) ?? Infinity
    if (needed > owner.formatLevel) throw tooNew(needed, owner.formatLevel)
    if (declared && held.has(declared.table)) return void held.get(declared.table)?.push(body as Stamped)
    if (kind === kinds.head) offset = Math.max(offset, (body as Head).applied - owner.position)
    if (declared && !declared.mark && !declared.table.isHistory)
      footprint.bytes += recordBytes(body as Stamped)
    const adopt: Adopt = adopters.get(kind) ?? (declared?.mark ? markRow : stamped)
    add(kind, adopt(body as never, lower, owner))
    if (kind === kinds.head && offset > 0) add(kinds.indexOffset, { offset } satisfies IndexOffset)
  })
  const blocks = new BlockWriter()
  return {
    add(chunk) {
      frames = []
      reader.add(chunk)
      return encodeFrames([...blocks.pack(frames)])
    },
    end: () => reader.end(),
    recordBytes: () => footprint.bytes,
    indexOffset: () => offset,
  }
}

/** The tables that decide what a restore leaves in them, each with a list for its saved records. */
function heldTables({ tables }: Schema, { restore }: Owner): ReadonlyMap<Table, Stamped[]> {
  const deciding = tables.filter(({ afterRestore }) => restore && afterRestore)
  return new Map(deciding.map((table) => [table, []]))
}

function* framesAfterRestore(
  schema: Schema,
  held: ReadonlyMap<Table, Stamped[]>,
  owner: Owner,
  offset: number,
  savedLevel: number,
): Generator<Frame> {
  const { restore, position } = owner
  if (!restore) return
  const presentIn = <Row extends Stamped>({ name }: TableRef<Row>): readonly Row[] =>
    owner.recordsOf(schema.table(name)) as readonly Row[]
  for (const [table, saved] of held) {
    const present = owner.recordsOf(table)
    // The log entry of the restore has at least this index.
    const index = present.reduce((most, each) => Math.max(most, each.modifyIndex), position + offset) + 1
    const records = table.afterRestore?.({ saved, present, presentIn }, { ...restore, index, savedLevel })
    if (!records) continue
    for (const record of records) yield [table.snapshotKind, record]
    yield [kinds.scope, [tableTopic(table), index] satisfies IndexRow]
  }
}

/** Limits an index to the highest one that the result may have. */
type Lower = (index: number) => number
type Adopt = (body: never, lower: Lower, owner: Owner) => unknown

const unchanged: Adopt = (body) => body
const indexRow = ([name, index]: IndexRow, lower: Lower): IndexRow => [name, lower(index)]
const markRow = ({ index }: MarkRow, lower: Lower): MarkRow => ({ index: lower(index) })

function stamped<T extends Stamped>(record: T, lower: Lower): T {
  return { ...record, createIndex: lower(record.createIndex), modifyIndex: lower(record.modifyIndex) }
}

const adopters = byKind<Adopt>({
  head(head: Head, lower, { formatLevel, metadata: own, inherited }): Head {
    const saved = Object.entries(head.metadata).filter(([key]) => inherited.includes(key))
    const metadata = { ...Object.fromEntries(saved), ...own }
    const reaped = { reapedKeys: lower(head.reapedKeys), reapedScopes: lower(head.reapedScopes) }
    return { ...head, ...reaped, format: formatLevel, metadata, applied: lower(head.applied) }
  },
  key([key, value, flags, lockIndex, session, createIndex, modifyIndex, ...rest]: KeyRow, lower): KeyRow {
    return [key, value, flags, lockIndex, session, lower(createIndex), lower(modifyIndex), ...rest]
  },
  keyVersion([key, value, flags, index, ...rest]: VersionRow, lower): VersionRow {
    return [key, value, flags, lower(index), ...rest]
  },
  autopilot: stamped,
  lockDelay: (delay: LockDelay, lower): LockDelay => ({ ...delay, since: lower(delay.since) }),
  node: stamped,
  service: (record: ServiceRecord, lower) => stamped(withSentProxy(record), lower),
  check: stamped,
  session: stamped,
  endedKey: indexRow,
  endedPrefix: indexRow,
  endedScope: indexRow,
  scope: indexRow,
  versionLimits: unchanged,
  coordinate: unchanged,
  // `adoption` replaces these two.
  indexOffset: unchanged,
  end: unchanged,
})

function tooNew(needed: number, formatLevel: number): Error {
  const reason = `it contains records of format level ${needed}, but this cluster has level ${formatLevel}; upgrade all of its servers and remove format_level first`
  return failure('snapshot.damaged', { reason })
}
