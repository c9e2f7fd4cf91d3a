import type { Coordinate } from '../../base/coordinate.ts'
import { invariant } from '../../base/invariant.ts'
import type { Host } from '../catalog/host.ts'
import type { PreparedQueryRecord } from '../prepared-query.ts'
import type {
  AutopilotRecord,
  CheckRecord,
  KvRecord,
  NodeRecord,
  ServiceRecord,
  LockDelay,
  SessionRecord,
} from '../records.ts'
import type { AccessKind, AccessRecord } from '../access.ts'
import {
  kinds,
  kindsOfAccess,
  type AccessBootstrap,
  type Head,
  type IndexOffset,
  type IndexRow,
  type KeyRow,
  type VersionRow,
  type VersionSettings,
} from './snapshot-format.ts'
import type { ChangeRow, Content, KeyVersion } from '../tables/key-versions.ts'
import { shared } from '../tables/same-content.ts'
import type { Tables } from '../tables/tables.ts'

const accessKindOf = new Map(Object.entries(kindsOfAccess).map(([name, kind]) => [kind, name as AccessKind]))

/**
 * Adds the records of a snapshot to empty tables, in the order in which they were written. Most records are usually the same in
 * the `present` state, and are shared with it, so that the two states together need little more memory than one.
 */
export function filler(tables: Tables, present: Tables): (kind: number, body: unknown) => void {
  const { kv, catalog, scopes, sessions, preparedQueries, access } = tables
  let host: Host | undefined
  return (kind, body) => {
    if (kind === kinds.key) kv.restore(recordOf(body as KeyRow), present.kv)
    else if (kind === kinds.endedKey) kv.tombstones.add(...(body as IndexRow))
    else if (kind === kinds.endedPrefix) kv.restoreRange(...(body as IndexRow))
    else if (kind === kinds.versionLimits) kv.versions.restoreSettings(body as VersionSettings)
    else if (kind === kinds.keyVersion) kv.restoreVersion(changeOf(body as VersionRow))
    else if (kind === kinds.node) host = restoreNode(body as NodeRecord)
    else if (kind === kinds.service) restoreService(hostOf(), body as ServiceRecord)
    else if (kind === kinds.check) restoreCheck(hostOf(), body as CheckRecord)
    else if (kind === kinds.coordinate) hostOf().coordinate = body as Coordinate
    else if (kind === kinds.scope) scopes.restore(...(body as IndexRow))
    else if (kind === kinds.endedScope) scopes.tombstones.add(...(body as IndexRow))
    else if (kind === kinds.autopilot) tables.autopilot = body as AutopilotRecord
    else if (kind === kinds.session) sessions.restore(body as SessionRecord)
    else if (kind === kinds.lockDelay) sessions.delays.restore(body as LockDelay)
    else if (kind === kinds.preparedQuery) preparedQueries.restore(body as PreparedQueryRecord)
    else if (kind === kinds.head) tables.restoreHead(body as Head)
    else if (kind === kinds.indexOffset) tables.indexOffset = (body as IndexOffset).offset
    else if (kind === kinds.accessBootstrap) access.bootstrappedAt = (body as AccessBootstrap).index
    else if (accessKindOf.has(kind)) {
      access.of(accessKindOf.get(kind) as AccessKind).put(body as AccessRecord<AccessKind>)
    }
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
]: KeyRow): KvRecord {
  const record = { key, value, flags, lockIndex, session, createIndex, modifyIndex }
  return lockedAt === undefined ? record : { ...record, lockedAt }
}

export function versionOf([key, value, flags, index, writtenAt, isDeletion]: VersionRow): KeyVersion {
  return { key, value, flags, index, writtenAt, isDeletion }
}

function changeOf([key, value, flags, index, writtenAt, isDeletion, before]: VersionRow): ChangeRow {
  const after = isDeletion ? undefined : { value, flags, modifyIndex: index }
  return { key, index, writtenAt, after, before: Array.isArray(before) ? contentOf(before) : before }
}

function contentOf([value, flags, modifyIndex]: Exclude<VersionRow[6], number | undefined>): Content {
  return { value, flags, modifyIndex }
}
