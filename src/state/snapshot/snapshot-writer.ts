import { BlockWriter } from './blocks.ts'
import { ruleLevels } from '../rule-levels.ts'
import { encodeFrames, type Frame } from './frames.ts'
import type { HostCopy } from '../catalog/host.ts'
import type { KvRecord } from '../records.ts'
import {
  kinds,
  type End,
  type EveryKind,
  type Head,
  type IndexOffset,
  type IndexRow,
  type KeyRow,
  type MarkRow,
  type VersionRow,
  type VersionSettings,
} from './snapshot-format.ts'
import type { ChangeRow } from '../tables/key-versions.ts'
import type { Tables } from '../tables/tables.ts'
import type { Tombstone } from '../tables/tombstones.ts'

/**
 * The state as of this call, whatever is applied later: trees are cloned at no cost, and records are
 * immutable. Equal states give equal bytes. The result can be iterated more than once.
 */
export function writeSnapshot(tables: Tables): Iterable<Buffer> {
  const { applied, formatLevel, indexOffset, hash, metadata, autopilot, kv, scopes, catalog } = tables
  const [sessions, lockDelays] = [tables.sessions.all(), tables.sessions.delays.all()]
  const declared = declaredFrames(tables)
  const head: Head = {
    format: formatLevel,
    applied,
    hash: hash.digest(),
    metadata: Object.fromEntries(metadata),
    reapedKeys: kv.tombstones.reaped,
    reapedScopes: scopes.tombstones.reaped,
  }
  const keys = kv.copy()
  const versions = kv.versions.copy()
  const settings: VersionSettings = { ...kv.versions.limits, room: kv.versions.room }
  const endedKeys = kv.tombstones.copy()
  const endedPrefixes = kv.ranges.all.map(({ prefix, index }) => ({ name: prefix, index }))
  const hosts = catalog.copy()
  const indexes = scopes.indexes()
  const endedScopes = scopes.tombstones.copy()
  // In the order of the snapshot.
  const parts = (): EveryKind<Iterable<Frame>> & { readonly declared: Iterable<Frame> } => ({
    head: [[kinds.head, head]],
    indexOffset: indexOffset > 0 ? [[kinds.indexOffset, { offset: indexOffset } satisfies IndexOffset]] : [],
    autopilot: autopilot ? [[kinds.autopilot, autopilot]] : [],
    key: keyFrames(keys),
    versionLimits: settings.perKey > 0 ? [[kinds.versionLimits, settings]] : [],
    keyVersion: versionFrames(versions),
    endedKey: tombstoneFrames(kinds.endedKey, endedKeys),
    endedPrefix: tombstoneFrames(kinds.endedPrefix, endedPrefixes),
    node: hostFrames(hosts),
    service: withTheirNode,
    check: withTheirNode,
    coordinate: withTheirNode,
    session: framesOf(kinds.session, sessions),
    lockDelay: framesOf(kinds.lockDelay, lockDelays),
    declared,
    scope: scopeFrames(indexes),
    endedScope: tombstoneFrames(kinds.endedScope, endedScopes),
    // `numbered` adds it.
    end: [],
  })
  return {
    [Symbol.iterator]() {
      const frames = numbered(Object.values(parts()))
      return encodeFrames(formatLevel >= ruleLevels.snapshotBlocks ? new BlockWriter().pack(frames) : frames)
    },
  }
}

const withTheirNode: readonly Frame[] = []

/** Ends with the number of records, so that a reader can detect missing ones. */
function* numbered(parts: readonly Iterable<Frame>[]): Generator<Frame> {
  let count = 0
  for (const part of parts) {
    for (const frame of part) {
      count += 1
      yield frame
    }
  }
  yield [kinds.end, { records: count } satisfies End]
}

function* keyFrames(records: Iterable<KvRecord>): Generator<Frame> {
  for (const record of records) yield [kinds.key, rowOf(record)]
}

export function rowOf(record: KvRecord): KeyRow {
  const { key, value, flags, lockIndex, session, createIndex, modifyIndex, lockedAt } = record
  const row = [key, value, flags, lockIndex, session, createIndex, modifyIndex] as const
  const { expireMs, renewedAt } = record
  if (expireMs !== undefined && renewedAt !== undefined) return [...row, lockedAt, expireMs, renewedAt]
  return lockedAt === undefined ? [...row] : [...row, lockedAt]
}

function* versionFrames(changes: Iterable<ChangeRow>): Generator<Frame> {
  for (const { key, index, writtenAt, author, before, after, wasHeld } of changes) {
    const replaced: VersionRow[6] =
      typeof before === 'object' ? [before.value, before.flags, before.modifyIndex] : before
    const row: VersionRow = [key, after?.value, after?.flags ?? 0, index, writtenAt, !after, replaced]
    const more = wasHeld !== undefined ? [author, wasHeld] : author === undefined ? [] : [author]
    yield [kinds.keyVersion, [...row, ...more]]
  }
}

/** An empty table writes nothing, so that releases without it can read the snapshot. */
function declaredFrames(tables: Tables): Iterable<Frame> {
  const copies = tables.schema.kinds.map(({ kind, table, mark }) => {
    const rows = tables.rows(table)
    if (!mark) return { kind, bodies: table.store ? tables.store(table).copy() : rows.all() }
    return { kind, bodies: rows.mark > 0 ? [{ index: rows.mark } satisfies MarkRow] : [] }
  })
  return {
    *[Symbol.iterator]() {
      for (const { kind, bodies } of copies) yield* framesOf(kind, bodies)
    },
  }
}

/** Everything on a node follows its record. */
function* hostFrames(hosts: readonly HostCopy[]): Generator<Frame> {
  for (const { record, services, checks, coordinate } of hosts) {
    yield [kinds.node, record]
    for (const service of services) yield [kinds.service, service]
    for (const check of checks) yield [kinds.check, check]
    if (coordinate) yield [kinds.coordinate, coordinate]
  }
}

function* scopeFrames(indexes: readonly IndexRow[]): Generator<Frame> {
  for (const row of indexes) yield [kinds.scope, row]
}

function* framesOf(kind: number, records: readonly unknown[]): Generator<Frame> {
  for (const record of records) yield [kind, record]
}

function* tombstoneFrames(kind: number, tombstones: readonly Tombstone[]): Generator<Frame> {
  for (const { name, index } of tombstones) yield [kind, [name, index] satisfies IndexRow]
}
