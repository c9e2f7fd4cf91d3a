import { firstLevel, newestLevel } from '../../base/format-level.ts'
import { AccessTables } from './access-tables.ts'
import { Catalog } from '../catalog/catalog.ts'
import type { Changes } from '../changes.ts'
import type { SetMetadataCommand } from '../commands/command.ts'
import { KvTable } from './kv-table.ts'
import { PreparedQueryTable } from './prepared-query-table.ts'
import type { StateUsage } from '../reader.ts'
import type { AutopilotRecord } from '../records.ts'
import { Scopes } from './scopes.ts'
import { SessionTable } from './session-table.ts'
import { StateHash } from '../state-hash.ts'
import type { Head } from '../snapshot/snapshot-format.ts'
import type { Watchers } from '../watchers.ts'

type MetadataKey = SetMetadataCommand['key']

/** Everything that log entries change: the content of a snapshot, which a restore replaces as a whole. */
export class Tables {
  readonly hash = new StateHash()
  readonly metadata = new Map<MetadataKey, string>()
  autopilot: AutopilotRecord | undefined
  readonly scopes: Scopes
  readonly kv: KvTable
  readonly preparedQueries: PreparedQueryTable
  readonly sessions: SessionTable
  readonly catalog: Catalog
  readonly access: AccessTables
  /** Index of the newest applied entry. */
  applied = 0
  /**
   * Added to the position of each log entry. Above 0 after a restore from a cluster with a longer log: indexes of records
   * must keep their values, because clients use them for check-and-set, and later ones must be higher.
   */
  indexOffset = 0
  #formatLevel = firstLevel

  constructor(watchers: Watchers, changes: Changes) {
    this.scopes = new Scopes(watchers)
    this.kv = new KvTable(watchers, this.hash, changes.keys)
    this.preparedQueries = new PreparedQueryTable(this.scopes, this.hash)
    this.sessions = new SessionTable(this)
    this.access = new AccessTables(this.scopes, this.hash, changes.accessRemovals)
    this.catalog = new Catalog({ scopes: this.scopes, hash: this.hash, sessions: this.sessions, changes })
  }

  /** Determines what the log and snapshots may contain. */
  get formatLevel(): number {
    return this.#formatLevel
  }

  usage(): StateUsage {
    const { kv, catalog, sessions, preparedQueries, access, scopes } = this
    return {
      recordBytes:
        kv.bytes + catalog.usage.bytes + sessions.bytes + preparedQueries.bytes + access.usage.bytes,
      historyBytes: kv.versions.bytes + kv.tombstones.bytes + scopes.tombstones.bytes + sessions.delays.bytes,
    }
  }

  /** Returns false if the level was as high already. */
  raiseFormatLevel(level: number): boolean {
    if (level > newestLevel) {
      throw new Error(
        `the cluster uses format level ${level}, but this version supports only up to ${newestLevel}; update this server`,
      )
    }
    if (level <= this.#formatLevel) return false
    this.#formatLevel = level
    return true
  }

  /** For empty tables. The records follow. */
  restoreHead({ format, applied, hash, metadata, reapedKeys, reapedScopes }: Head): void {
    this.#formatLevel = format
    this.applied = applied
    this.hash.restore(hash)
    for (const [key, value] of Object.entries(metadata)) this.metadata.set(key as MetadataKey, value)
    this.kv.tombstones.restoreReaped(reapedKeys)
    this.scopes.tombstones.restoreReaped(reapedScopes)
  }
}
