import { newestLevel } from '../domain/format-level.ts'
import { invariant } from '../base/invariant.ts'
import type { Author } from './author.ts'
import { Changes } from './changes.ts'
import { applyCommand } from './commands/apply.ts'
import { ruleLevels } from './rule-levels.ts'
import { instancesTopic } from './topics.ts'
import type { Command, CommandResult, RegisterCommand, SetMetadataCommand } from './commands/command.ts'
import { StateQueries } from './queries.ts'
import type { CatalogLookup, StateReader, StateSizes, StateUsage, Topic } from './reader.ts'
import { Schema } from './schema/schema.ts'
import type { Table } from './schema/table.ts'
import { adoption, type Adoption, type AdoptionOptions, type OnRecord } from './snapshot/snapshot-adoption.ts'
import { SnapshotReader } from './snapshot/snapshot-reader.ts'
import { filler } from './snapshot/snapshot-restore.ts'
import { writeSnapshot } from './snapshot/snapshot-writer.ts'
import { Tables } from './tables/tables.ts'
import { nodeLimitErrorOf } from './usage/node-limit.ts'
import { growthOf, sweepStepsMax } from './usage/growth.ts'
import { Watchers } from './watchers.ts'
import { resolved } from './catalog/ownership.ts'

export interface StagedRestore {
  readonly add: (chunk: Buffer) => void
  /** Throws `snapshot.damaged` if the content was incomplete. */
  readonly end: () => void
  /** Replaces the state. Watchers learn of it with the next `flush`. */
  readonly swap: (position: number) => void
}

/** The replicated state. The same log entries lead to the same state, answers and indexes on every server. */
export class StateStore extends StateQueries implements StateReader {
  historyShare = 1
  envelope: Buffer | undefined
  #restores = 0
  #settled = 0
  /** Cached, because the quota reads it for every write, and many writes see the same state. */
  #usage: { readonly restores: number; readonly applied: number; readonly value: StateUsage } | undefined
  #undone = { after: 0, before: 0 }

  /** `declared` are the tables of all features. Throws if their numbers clash. */
  constructor(declared: readonly Table[]) {
    super(new Tables(new Schema(declared), new Watchers(), new Changes()))
  }

  /**
   * Applies log entries in order. Invalid requests give a result, never an exception. `writtenAt` is in seconds since 1970. Key
   * versions keep it, and the `author`.
   */
  apply(position: number, command: Command, writtenAt?: number, author?: Author): CommandResult {
    const result = applyCommand(this.tables, command, this.beginEntry(position, writtenAt, author))
    this.endEntry()
    return result
  }

  /** Returns the index of the entry. */
  protected beginEntry(position: number, writtenAt?: number, author?: Author): number {
    const { tables } = this
    const index = position + tables.indexOffset
    invariant(index > tables.applied, 'log entries are applied in order', { index, applied: tables.applied })
    tables.applied = index
    tables.kv.sweep()
    tables.kv.versions.writtenAt = writtenAt
    tables.kv.versions.author = author
    tables.kv.versions.notesHolders = tables.formatLevel >= ruleLevels.keyHolders
    return index
  }

  protected endEntry(): void {
    this.tables.reportInstanceChanges()
  }

  /** Counts a log entry that changes nothing here. */
  skip(position: number): void {
    this.tables.applied = position + this.tables.indexOffset
  }

  /** Notifies the watchers of all changes since the last call. Call this after a batch of entries. */
  flush(): void {
    this.tables.watchers.flush()
    this.#settled = this.applied
  }

  /** Equal on all servers that applied the same entries. */
  hash(): string {
    return this.tables.hash.digest()
  }

  /** The state as of this call, in chunks that take about a millisecond each. */
  snapshot(): Iterable<Buffer> {
    return writeSnapshot(this.tables)
  }

  /**
   * Builds a new state beside this one. `finish` replaces the current state with it in one step, as the state
   * after log entry `index`, and notifies all watchers. Both functions throw `snapshot.damaged` for invalid
   * content, and then nothing changes. Content from the log must be accepted by all servers or by none,
   * whatever their release. So it may only use the format level that the cluster has reached.
   */
  restore(origin: 'log' | 'snapshot' = 'snapshot'): {
    add(chunk: Buffer): void
    finish(position: number): void
  } {
    const { add, end, swap } = this.stageRestore(origin)
    return {
      add,
      finish: (position) => {
        end()
        swap(position)
        this.flush()
      },
    }
  }

  /** The steps of `restore`, for replacing several stores together. */
  stageRestore(origin: 'log' | 'snapshot', onRecord?: OnRecord): StagedRestore {
    const { schema, watchers, changes } = this.tables
    const tables = new Tables(schema, watchers, changes)
    const fill = filler(tables, this.tables)
    const take: OnRecord = (kind, body) => {
      onRecord?.(kind, body)
      fill(kind, body)
    }
    const reader = new SnapshotReader(schema, take, origin === 'log' ? this.formatLevel : newestLevel)
    return {
      add: (chunk) => reader.add(chunk),
      end: () => reader.end(),
      swap: (position) => {
        const index = position + tables.indexOffset
        invariant(tables.applied <= index, 'a restored state is not newer than the log', {
          applied: tables.applied,
          index,
        })
        // The level may have risen since the snapshot was taken.
        tables.raiseFormatLevel(this.formatLevel)
        this.tables = tables
        this.#restores += 1
        if (origin === 'log') this.#undone = { after: tables.applied, before: index }
        this.origin = index
        changes.beginAt(index)
        watchers.touchAll()
      },
    }
  }

  /** Adapts a snapshot of any cluster to ours, whose log has reached `position`. Our metadata is kept. */
  adoption(
    position: number,
    {
      metadata: added,
      formatLevel = this.formatLevel,
      indexOffset = this.indexOffset,
      restore,
      onRecord,
    }: AdoptionOptions = {},
  ): Adoption {
    const { metadata } = this.tables
    return adoption(this.schema, {
      position,
      indexOffset,
      metadata: { ...added, ...Object.fromEntries(metadata) },
      // A cluster that starts from a backup keeps the CA that the applications on its hosts trust.
      inherited: metadata.has('cluster-id') ? [] : ['client-authority'],
      formatLevel,
      restore,
      onRecord,
      recordsOf: (table) => (table.store ? this.tables.store(table).copy() : this.tables.rows(table).all()),
    })
  }

  /** Determines what the log and snapshots may contain. */
  get formatLevel(): number {
    return this.tables.formatLevel
  }

  get versionBytesMax(): number {
    return Infinity
  }

  sizes(): StateSizes {
    const { catalog, kv } = this.tables
    return { ...catalog.sizes(), keys: kv.size }
  }

  usage(): StateUsage {
    const { tables, restores } = this
    if (this.#usage?.restores !== restores || this.#usage.applied !== tables.applied)
      this.#usage = { restores, applied: tables.applied, value: tables.usage() }
    return this.#usage.value
  }

  growth(command: Command, roomBytes = 0): number {
    return growthOf(this.tables, command, roomBytes)
  }

  remembersService(name: string): boolean {
    return this.tables.scopes.has(instancesTopic(name))
  }

  registrationIn(command: Command): RegisterCommand | undefined {
    return this.schema.registrationIn(command, this.tables)
  }

  nodeLimitError(command: Command): string | undefined {
    return nodeLimitErrorOf(this.tables.catalog, command)
  }

  /** Frees some of the keys that large deletes have left in memory. No answer changes. */
  reclaim(): void {
    for (let step = 0; step < sweepStepsMax; step++) this.tables.kv.sweep()
    this.#usage = undefined
  }

  get catalog(): CatalogLookup {
    return this.tables.catalog
  }

  get restores(): number {
    return this.#restores
  }

  isUndone(index: number): boolean {
    return index > this.#undone.after && index < this.#undone.before
  }

  get applied(): number {
    // The entries just before a snapshot may not have been commands.
    return Math.max(this.tables.applied, this.origin)
  }

  get indexOffset(): number {
    return this.tables.indexOffset
  }

  get settled(): number {
    return this.#settled
  }

  metadata(key: SetMetadataCommand['key']): string | undefined {
    return this.tables.metadata.get(key)
  }

  /** True if there are tombstones of this index or older. */
  hasTombstones(upTo: number): boolean {
    return this.tables.kv.hasTombstones(upTo) || this.tables.scopes.hasTombstones(upTo)
  }

  /**
   * Returns the index up to which tombstones must be removed so that at most `max` of each kind remain, or 0.
   */
  surplusTombstones(max: number): number {
    const { kv, scopes } = this.tables
    return Math.max(kv.tombstones.surplus(max), scopes.tombstones.surplus(max))
  }

  /** True if the command would change nothing. */
  isRegistered(command: RegisterCommand): boolean {
    return this.tables.catalog.isRegistered(resolved(command, this.tables.catalog))
  }

  watch(watched: readonly Topic[], run: () => void): () => void {
    return this.tables.watchers.watch(watched, run)
  }
}
