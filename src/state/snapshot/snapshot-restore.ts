import type { Coordinate } from '../../domain/coordinate.ts'
import { invariant } from '../../base/invariant.ts'
import type { Host } from '../catalog/host.ts'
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
  type Head,
  type IndexOffset,
  type IndexRow,
  type KeyRow,
  type MarkRow,
  type VersionRow,
  type VersionSettings,
} from './snapshot-format.ts'
import type { ChangeRow, Content, KeyVersion } from '../tables/key-versions.ts'
import { shared } from '../tables/same-content.ts'
import type { Tables } from '../tables/tables.ts'
import type { Table } from '../schema/table.ts'

/**
 * Adds the records of a snapshot to empty tables, in the order in which they were written. Most records are usually the same in
 * the `present` state, and are shared with it, so that the two states together need little more memory than one.
 */
export function filler(tables: Tables, present: Tables): (kind: number, body: unknown) => void {
  const { kv, catalog, scopes, sessions, schema } = tables
  let host: Host | undefined
  const core = byKind<(body: never) => unknown>({
    head: (head: Head) => tables.restoreHead(head),
    indexOffset: ({ offset }: IndexOffset) => (tables.indexOffset = offset),
    autopilot: (record: AutopilotRecord) => (tables.autopilot = record),
    key: (row: KeyRow) => kv.restore(recordOf(row), present.kv),
    versionLimits: (settings: VersionSettings) => kv.versions.restoreSettings(settings),
    keyVersion: (row: VersionRow) => kv.restoreVersion(changeOf(row)),
    endedKey: (row: IndexRow) => kv.tombstones.add(...row),
    endedPrefix: (row: IndexRow) => kv.restoreRange(...row),
    node: (record: NodeRecord) => (host = restoreNode(record)),
    service: (record: ServiceRecord) => restoreService(hostOf(), record),
    check: (record: CheckRecord) => restoreCheck(hostOf(), record),
    coordinate: (record: Coordinate) => (hostOf().coordinate = record),
    session: (record: SessionRecord) => sessions.restore(record),
    lockDelay: (record: LockDelay) => sessions.delays.restore(record),
    scope: (row: IndexRow) => scopes.restore(...row),
    endedScope: (row: IndexRow) => scopes.tombstones.add(...row),
    // The reader compares the number of records.
    end: () => {},
  })
  return (kind, body) => {
    const restore = core.get(kind)
    if (restore) return void restore(body as never)
    const declared = schema.kind(kind)
    invariant(declared, 'the reader refuses unknown kinds', { kind })
    if (declared.mark) tables.rows(declared.table).mark = (body as MarkRow).index
    else if (declared.table.store) tables.store(declared.table).load(body as Stamped)
    else restoreRow(declared.table, body as Stamped)
  }

  function restoreRow(table: Table, record: Stamped): void {
    const rows = tables.rows(table)
    const key = rows.keyOf(record)
    rows.unload(key)
    rows.load(shared(present.rows(table).get(key), record))
    const overlay = table.overlay?.(record)
    if (overlay) catalog.setOverlay(overlay, overlay)
  }

  function restoreNode(record: NodeRecord): Host {
    return catalog.restoreNode(shared(present.catalog.nodeRecord(record.name), record))
  }

  function restoreService(on: Host, record: ServiceRecord): void {
    catalog.restoreService(on, shared(present.catalog.service(record.node, record.id), record))
  }

  function restoreCheck(on: Host, record: CheckRecord): void {
    on.setCheck(shared(present.catalog.check(record.node, record.id), record))
  }

  function hostOf(): Host {
    invariant(host, 'services and checks follow their node')
    return host
  }
}

export function recordOf([
  key,
  value,
  flags,
  lockIndex,
  session,
  createIndex,
  modifyIndex,
  lockedAt,
  expireMs,
  renewedAt,
]: KeyRow): KvRecord {
  const record = { key, value, flags, lockIndex, session, createIndex, modifyIndex }
  // A key that expires has no lock.
  if (expireMs !== undefined && renewedAt !== undefined) return { ...record, expireMs, renewedAt }
  return lockedAt === undefined ? record : { ...record, lockedAt }
}

export function versionOf([
  key,
  value,
  flags,
  index,
  writtenAt,
  isDeletion,
  ,
  author,
]: VersionRow): KeyVersion {
  return { key, value, flags, index, writtenAt, author, isDeletion }
}

function changeOf(row: VersionRow): ChangeRow {
  const [key, value, flags, index, writtenAt, isDeletion, before, author, wasHeld] = row
  const after = isDeletion ? undefined : { value, flags, modifyIndex: index }
  return {
    key,
    index,
    writtenAt,
    author,
    after,
    wasHeld,
    before: Array.isArray(before) ? contentOf(before) : before,
  }
}

function contentOf([value, flags, modifyIndex]: Exclude<VersionRow[6], number | undefined>): Content {
  return { value, flags, modifyIndex }
}
