import { firstLevel, newestLevel } from '../../domain/format-level.ts'
import { ruleLevels } from '../rule-levels.ts'
import type { Author } from '../author.ts'
import { Catalog } from '../catalog/catalog.ts'
import { MeshIndex } from '../catalog/mesh-index.ts'
import type { Changes } from '../changes.ts'
import type { SetMetadataCommand } from '../commands/command.ts'
import { KvTable } from './kv-table.ts'
import type { StateUsage } from '../reader.ts'
import type { CustomStore, ReportChange, StoreRef } from '../schema/custom-store.ts'
import { tableTopic } from '../schema/table-topics.ts'
import { Rows } from '../schema/rows.ts'
import { undeclared, type Schema } from '../schema/schema.ts'
import type { RecordChange, StateWriter, Table, TableRef } from '../schema/table.ts'
import type { AutopilotRecord, ServiceInstance, Stamped } from '../records.ts'
import { Scopes } from './scopes.ts'
import { SessionTable } from './session-table.ts'
import { StateHash } from '../state-hash.ts'
import type { Head } from '../snapshot/snapshot-format.ts'
import { instancesTopic, serviceNamesTopic, sharingTopic } from '../topics.ts'
import type { Watchers } from '../watchers.ts'

type MetadataKey = SetMetadataCommand['key']

/** Everything that log entries change: the content of a snapshot, which a restore replaces as a whole. */
export class Tables implements StateWriter {
  readonly schema: Schema
  readonly watchers: Watchers
  readonly changes: Changes
  readonly hash = new StateHash()
  readonly metadata = new Map<MetadataKey, string>()
  autopilot: AutopilotRecord | undefined
  readonly scopes: Scopes
  readonly kv: KvTable
  readonly sessions: SessionTable
  readonly catalog: Catalog
  /** The declared tables, by name. */
  readonly #declared = new Map<string, Rows>()
  readonly #stores = new Map<string, CustomStore>()
  readonly #instanceHooks: readonly NonNullable<Table['onInstanceChange']>[]
  /** Calls of hooks that wait for the end of the entry. */
  readonly #due: (() => void)[] = []
  /** Index of the newest applied entry. */
  applied = 0
  /**
   * Added to the position of each log entry. Above 0 after a restore from a cluster with a longer log: indexes of records
   * must keep their values, because clients use them for check-and-set, and later ones must be higher.
   */
  indexOffset = 0
  /** When a name last became shared, listed or local, which the history of instances does not show. Like it, no snapshot has this. */
  sharingChangedAt = 0
  #formatLevel = firstLevel

  constructor(schema: Schema, watchers: Watchers, changes: Changes) {
    const scopes = new Scopes(watchers, schema.permanentTopics)
    const { hash } = this
    this.schema = schema
    this.watchers = watchers
    this.changes = changes
    this.scopes = scopes
    this.kv = new KvTable(watchers, hash, changes.keys)
    this.sessions = new SessionTable(this)
    const views = schema.tables.flatMap(({ showInstance }) => showInstance ?? [])
    const show = (registered: ServiceInstance): ServiceInstance =>
      views.reduce((instance, view) => view(instance, this), registered)
    this.#instanceHooks = schema.tables.flatMap(({ onInstanceChange }) => onInstanceChange ?? [])
    const mesh = this.#meshIndex()
    this.catalog = new Catalog({ scopes, hash, sessions: this.sessions, changes, show, mesh })
    for (const table of schema.tables) {
      if (table.store) this.#stores.set(table.name, table.store(this.#reporter(table)))
      const removals = changes.removalsFrom(table.name)
      const report = this.#recordReporter(table)
      this.#declared.set(
        table.name,
        new Rows(table, { scopes, hash, removals, catalog: this.catalog, report }),
      )
    }
  }

  #meshIndex(): MeshIndex {
    return new MeshIndex({
      move: (topic, isEnded) => {
        this.scopes.move(topic, this.applied)
        if (isEnded) this.scopes.end(topic, this.applied)
      },
      followsProtection: () => this.formatLevel >= ruleLevels.sidecarProtection,
      gatewayNamesChanged: () => {
        if (this.formatLevel >= ruleLevels.meshGateways) this.scopes.move(serviceNamesTopic, this.applied)
      },
      nameChanged: (name) => {
        if (this.formatLevel < ruleLevels.serviceNamesTopic) return
        this.scopes.move(serviceNamesTopic, this.applied)
        for (const { onNameChange } of this.schema.tables) {
          if (onNameChange) this.#due.push(() => onNameChange(name, this, this.applied))
        }
      },
    })
  }

  #recordReporter({ name }: Table): (change: RecordChange) => void {
    const hooks = this.schema.tables.flatMap(({ onRecordChange }) => onRecordChange?.[name] ?? [])
    return (change) => {
      for (const hook of hooks) this.#due.push(() => hook(change as RecordChange<never>, this))
    }
  }

  rows<Row extends Stamped, Unique extends string, Group extends string>({
    name,
  }: TableRef<Row, Unique, Group>): Rows<Row, Unique, Group> {
    return (this.#declared.get(name) ?? undeclared(name)) as unknown as Rows<Row, Unique, Group>
  }

  store<Store extends CustomStore>({ name }: StoreRef<Store> | Table): Store {
    return (this.#stores.get(name) ?? undeclared(name)) as Store
  }

  #reporter(table: Table): ReportChange {
    const topic = tableTopic(table)
    return (index, digest) => {
      this.hash.number(digest)
      this.scopes.move(topic, index)
    }
  }

  get writtenAt(): number | undefined {
    return this.kv.versions.writtenAt
  }

  get author(): Author | undefined {
    return this.kv.versions.author
  }

  sharingChanged(service: string, index: number): void {
    const topic = instancesTopic(service)
    this.sharingChangedAt = index
    this.watchers.touch(sharingTopic)
    this.scopes.move(topic, index)
    if (!this.catalog.hasService(service)) this.scopes.end(topic, index)
  }

  sessionEnded(id: string, index: number): void {
    for (const { onSessionEnd } of this.schema.tables) onSessionEnd?.(id, this, index)
  }

  levelRaised(before: number): void {
    for (const { onLevelReached, level = firstLevel } of this.schema.tables) {
      if (onLevelReached && before < level && level <= this.formatLevel)
        this.#due.push(() => onLevelReached(before, this, this.applied))
    }
  }

  /** Runs at the end of each entry. The list grows while hooks refresh further instances. */
  reportInstanceChanges(): void {
    const { changed, changedNodes } = this.catalog
    if (this.#due.length > 0) this.#runDue()
    if (changedNodes.length > 0) this.#reportNodeChanges()
    if (changed.length === 0) return
    for (const mark of changed) {
      for (const hook of this.#instanceHooks) hook(mark, this)
      if (changedNodes.length > 0) this.#reportNodeChanges()
    }
    changed.length = 0
    this.catalog.departures.clear()
    // These hooks may have changed the catalog.
    if (this.#due.length > 0) this.reportInstanceChanges()
  }

  #runDue(): void {
    for (const run of this.#due) run()
    this.#due.length = 0
  }

  #reportNodeChanges(): void {
    const { changedNodes } = this.catalog
    for (const node of changedNodes) {
      for (const { onNodeChange } of this.schema.tables) onNodeChange?.(node, this, this.applied)
    }
    changedNodes.length = 0
  }

  /** Determines what the log and snapshots may contain. */
  get formatLevel(): number {
    return this.#formatLevel
  }

  usage(): StateUsage {
    const { kv, catalog, sessions, scopes } = this
    let recordBytes = kv.bytes + catalog.usage.bytes + sessions.bytes
    let historyBytes =
      kv.versions.bytes + kv.tombstones.bytes + scopes.tombstones.bytes + sessions.delays.bytes
    for (const table of this.schema.tables) {
      const { bytes } = table.store ? this.store(table) : this.rows(table)
      if (table.isHistory) historyBytes += bytes
      else recordBytes += bytes
    }
    return { recordBytes, catalogBytes: catalog.usage.bytes, historyBytes }
  }

  /** Returns false if the level was already at least as high. */
  raiseFormatLevel(level: number): boolean {
    if (level > newestLevel) {
      throw new Error(
        `the cluster uses format level ${level}, but this version supports only up to ${newestLevel}; update this server`,
      )
    }
    if (level <= this.#formatLevel) return false
    this.#formatLevel = level
    this.hash.ignoresOrder = level >= ruleLevels.comparableHash
    return true
  }

  /** For empty tables. The records follow. */
  restoreHead({ format, applied, hash, metadata, reapedKeys, reapedScopes }: Head): void {
    this.#formatLevel = format
    this.applied = applied
    this.hash.restore(hash)
    this.hash.ignoresOrder = format >= ruleLevels.comparableHash
    for (const [key, value] of Object.entries(metadata)) this.metadata.set(key as MetadataKey, value)
    this.kv.tombstones.restoreReaped(reapedKeys)
    this.scopes.tombstones.restoreReaped(reapedScopes)
  }
}
