/**
 * A snapshot of another cluster, or of this one before it was set up again, may contain indexes that our log has not reached. Later
 * writes must not appear older than the restored data, and clients may use the indexes for check-and-set. They are therefore preserved,
 * and all later entries are counted from there (`indexOffset`). Clusters with format level 1 do not support such an offset: there, the
 * indexes are lowered.
 */
import { gates } from '../../base/format-level.ts'
import { failure } from '../../base/failure.ts'
import { withoutLevel4Fields, withSentProxy } from '../../records/service.ts'
import { levelOf } from '../commands/core-commands.ts'
import { BlockWriter } from './blocks.ts'
import { encodeFrames, type Frame } from './frames.ts'
import { countLoss, lossOf, lostVersions, type Losses } from './losses.ts'
import type { AutopilotRecord, CheckRecord, LockDelay, ServiceRecord, Stamped } from '../records.ts'
import {
  byKind,
  kinds,
  levels,
  type End,
  type Head,
  type IndexOffset,
  type IndexRow,
  type KeyRow,
  type MarkRow,
  type VersionRow,
} from './snapshot-format.ts'
import { SnapshotReader } from './snapshot-reader.ts'
import { SnapshotFootprint } from '../usage/snapshot-footprint.ts'
import { recordBytes } from '../usage/footprint.ts'
import { storedKey } from '../schema/rows.ts'
import type { Schema } from '../schema/schema.ts'
import type { Restore, Table, TableRef } from '../schema/table.ts'
import { tableTopic } from '../schema/table-topics.ts'
import { serviceNamesTopic } from '../topics.ts'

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
  /** The format level that all servers of this cluster support. A snapshot with a higher one is rewritten. */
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
  /** What the records read so far have lost, because the cluster has a lower format level. */
  readonly losses: Readonly<Losses>
}

export function adoption(schema: Schema, owner: Owner): Adoption {
  let frames: Frame[] = []
  let offset = owner.indexOffset
  let count = 0
  let savedLevel = 0
  const footprint = new SnapshotFootprint()
  const losses: Losses = {}
  const lose = (what: string): void => countLoss(losses, what)
  const lower: Lower = (index) => Math.min(index, owner.position + offset)
  const add = (kind: number, body: unknown): void => {
    frames.push([kind, body])
    footprint.add(kind, body)
    count += 1
  }
  const renewed = new Set(schema.tables.filter(({ isNewAfterRestore }) => isNewAfterRestore).map(tableTopic))
  const held = heldTables(schema, owner)
  const heldTopics = new Set([...held.keys()].map(tableTopic))
  let isPreserved: ReturnType<typeof preservedRecords> = new Map()
  const reader = new SnapshotReader(schema, (kind, body) => {
    owner.onRecord?.(kind, body)
    // The offset of this cluster follows the head instead, so the records are recounted.
    if (kind === kinds.indexOffset) return
    if (kind === kinds.head)
      [savedLevel, isPreserved] = [(body as Head).format, preservedRecords(schema, owner)]
    if (kind === kinds.end) {
      for (const frame of framesAfterRestore(schema, held, owner, offset, savedLevel)) add(...frame)
      for (const frame of preservedFrames(isPreserved, owner)) add(...frame)
      return add(kind, { records: count } satisfies End)
    }
    const topic = kind === kinds.scope ? (body as IndexRow)[0] : ''
    // Below this level the topic never moves, so its first answer would stay forever.
    if (topic === serviceNamesTopic && owner.formatLevel < gates.serviceFields) return
    if (renewed.has(topic)) return add(kind, [topic, owner.position + offset] satisfies IndexRow)
    if (heldTopics.has(topic)) return
    const declared = schema.kind(kind)
    if (declared && !declared.mark && isPreserved.get(declared.table)?.(body as Stamped)) return
    const dispensable = declared?.table.dispensable
    const kept = dispensable ? withoutLaterFields(body as object, dispensable, owner.formatLevel) : body
    if (declared && held.has(declared.table)) return void held.get(declared.table)?.push(kept as Stamped)
    const ofRecord = declared && !declared.mark ? declared.table.levelOf?.(body as Stamped) : undefined
    const needed = ofRecord ?? schema.levelOfKind(kind) ?? Infinity
    if (needed > owner.formatLevel) {
      // Without history, a backup can still be restored in a cluster with an older level.
      if (kind === kinds.versionLimits) return
      if (kind === kinds.keyVersion) return lose(lostVersions)
      if (declared?.table.isHistory || declared?.table.isDerived) return lose(lossOf(declared.table))
      throw tooNew(needed, owner.formatLevel)
    }
    if (kind === kinds.head && owner.formatLevel >= levels.indexOffset) {
      offset = Math.max(offset, (body as Head).applied - owner.position)
    }
    if (declared && !declared.mark && !declared.table.isHistory)
      footprint.bytes += recordBytes(body as Stamped)
    const adopt: Adopt = adopters.get(kind) ?? (declared?.mark ? markRow : stamped)
    add(kind, adopt(kept as never, lower, owner, lose))
    if (kind === kinds.head && offset > 0) add(kinds.indexOffset, { offset } satisfies IndexOffset)
  })
  const blocks = owner.formatLevel >= gates.snapshotBlocks ? new BlockWriter() : undefined
  return {
    add(chunk) {
      frames = []
      reader.add(chunk)
      return encodeFrames(blocks ? [...blocks.pack(frames)] : frames)
    },
    end: () => reader.end(),
    recordBytes: () => footprint.bytes,
    indexOffset: () => offset,
    losses,
  }
}

/** The tables that decide what a restore leaves in them, each with a list for its saved records. */
function heldTables({ tables }: Schema, { restore, formatLevel }: Owner): ReadonlyMap<Table, Stamped[]> {
  const deciding = tables.filter(
    ({ afterRestore, level = 1, afterRestoreLevel = level }) =>
      restore && afterRestore && afterRestoreLevel <= formatLevel,
  )
  return new Map(deciding.map((table) => [table, []]))
}

/** For each table with records that another one preserves, a test for those records. */
function preservedRecords(schema: Schema, owner: Owner): ReadonlyMap<Table, (record: Stamped) => boolean> {
  const tables = owner.restore ? schema.tables : []
  const all = tables.flatMap((each) => each.preservedInRestore?.(owner.recordsOf(each)) ?? [])
  const byTable = Map.groupBy(all, ({ table }) => schema.table(table.name))
  return new Map(
    Array.from(byTable, ([table, preserved]) => [
      table,
      (record) => preserved.some(({ key }) => storedKey(table, key) === storedKey(table, table.key(record))),
    ]),
  )
}

function* preservedFrames(isPreserved: ReturnType<typeof preservedRecords>, owner: Owner): Generator<Frame> {
  for (const [table, matches] of isPreserved)
    for (const record of owner.recordsOf(table).filter(matches)) yield [table.snapshotKind, record]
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
type Adopt = (body: never, lower: Lower, owner: Owner, lose: (what: string) => void) => unknown

const unchanged: Adopt = (body) => body
const indexRow = ([name, index]: IndexRow, lower: Lower): IndexRow => [name, lower(index)]
const markRow = ({ index }: MarkRow, lower: Lower): MarkRow => ({ index: lower(index) })

function stamped<T extends Stamped>(record: T, lower: Lower): T {
  return { ...record, createIndex: lower(record.createIndex), modifyIndex: lower(record.modifyIndex) }
}

function withoutLaterFields(
  record: object,
  levelsOfFields: Readonly<Record<string, number>>,
  formatLevel: number,
): object {
  return Object.fromEntries(
    Object.entries(record).filter(([name]) => (levelsOfFields[name] ?? 0) <= formatLevel),
  )
}

/** Older servers would drop the mark with the next write, and newer ones would keep it. */
function withOwnershipAt<T extends ServiceRecord | CheckRecord>(formatLevel: number, record: T): T {
  if (!record.isOwned || formatLevel >= gates.ownership) return record
  return withoutLaterFields(record, { isOwned: gates.ownership }, formatLevel) as T
}

const adopters = byKind<Adopt>({
  head(head: Head, lower, { formatLevel, metadata: own, inherited }): Head {
    const saved = Object.entries(head.metadata).filter(([key]) => inherited.includes(key))
    const metadata = { ...Object.fromEntries(saved), ...own }
    const reaped = { reapedKeys: lower(head.reapedKeys), reapedScopes: lower(head.reapedScopes) }
    return { ...head, ...reaped, format: formatLevel, metadata, applied: lower(head.applied) }
  },
  key(
    [key, value, flags, lockIndex, session, createIndex, modifyIndex, ...rest]: KeyRow,
    lower,
    owner,
  ): KeyRow {
    const [, expireMs] = rest
    // Older servers would keep such a key forever.
    const needed = levelOf('kv-set-expiring')
    if (expireMs !== undefined && owner.formatLevel < needed) throw tooNew(needed, owner.formatLevel)
    return [key, value, flags, lockIndex, session, lower(createIndex), lower(modifyIndex), ...rest]
  },
  keyVersion(
    [key, value, flags, index, writtenAt, isDeletion, before, ...author]: VersionRow,
    lower,
    owner,
    lose,
  ): VersionRow {
    const row = [key, value, flags, lower(index), writtenAt, isDeletion, before] as const
    // Older servers would drop the author, and then compute different sizes than we do.
    if (owner.formatLevel >= gates.authors) return [...row, ...author]
    if (author[0] !== undefined) lose('authors of keys')
    return [...row]
  },
  autopilot(record: AutopilotRecord, lower): AutopilotRecord {
    // Servers of older releases can only read whole numbers here.
    const wholeMs = Math.max(0, Math.round(record.serverStabilizationMs))
    return stamped({ ...record, serverStabilizationMs: Math.min(wholeMs, Number.MAX_SAFE_INTEGER) }, lower)
  },
  lockDelay: (delay: LockDelay, lower): LockDelay => ({ ...delay, since: lower(delay.since) }),
  node: stamped,
  service(saved: ServiceRecord, lower, { formatLevel }, lose) {
    const record = withOwnershipAt(formatLevel, saved)
    if (formatLevel >= gates.serviceFields) return stamped(withSentProxy(record), lower)
    if (record.ports) lose('named ports of instances')
    const kept: ServiceRecord = withoutLevel4Fields(record)
    // What a Consul agent has registered below this level is still in `asSent`.
    const { proxy, connect } = withSentProxy(kept)
    if ((record.proxy && !proxy) || (record.connect && !connect)) {
      const remedy = `, or deregister proxies and native services, such as ${record.id} on ${record.node}, and save again`
      throw tooNew(gates.serviceFields, formatLevel, remedy)
    }
    return stamped(kept, lower)
  },
  check: (record: CheckRecord, lower, { formatLevel }) =>
    stamped(withOwnershipAt(formatLevel, record), lower),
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

function tooNew(needed: number, formatLevel: number, otherRemedy = ''): Error {
  const reason = `it contains records of format level ${needed}, but this cluster has level ${formatLevel}; update all of its servers first${otherRemedy}`
  return failure('snapshot.damaged', { reason })
}
