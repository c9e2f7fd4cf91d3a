import type { Coordinate } from '../base/coordinate.ts'
import { newestLevel } from '../base/format-level.ts'
import { invariant } from '../base/invariant.ts'
import type { AccessReader } from './access.ts'
import { accessReader } from './access-reader.ts'
import type { Catalog } from './catalog/catalog.ts'
import { Changes, newest, type KeyChange } from './changes.ts'
import type {
  Command,
  CommandResult,
  RaiseFormatLevelCommand,
  RegisterCommand,
  SetAutopilotCommand,
  SetMetadataCommand,
} from './commands/command.ts'
import { inSteps } from './catalog/preparation.ts'
import { sessionFault } from './catalog/refusals.ts'
import { prefixQuery } from './prefix-query.ts'
import { withLock, type KeyVersion, type VersionLimits } from './tables/key-versions.ts'
import type {
  CatalogLookup,
  Followed,
  InstanceChange,
  ListQuery,
  NodeWithChecks,
  NodeWithServices,
  Query,
  ServiceChange,
  StateReader,
  StateSizes,
  StateUsage,
  Topic,
} from './reader.ts'
import type { Operation, TransactionOutcome } from './commands/operations.ts'
import type { PreparedQueryRecord, SetPreparedQueryCommand } from './prepared-query.ts'
import type {
  AutopilotRecord,
  CheckRecord,
  CheckStatus,
  KvRecord,
  LockDelay,
  NodeCoordinate,
  NodeRecord,
  ServiceInstance,
  SessionRecord,
} from './records.ts'
import type { SessionTable } from './tables/session-table.ts'
import { SnapshotReader } from './snapshot/snapshot-reader.ts'
import { adoption, type Adoption } from './snapshot/snapshot-adoption.ts'
import { filler } from './snapshot/snapshot-restore.ts'
import { writeSnapshot } from './snapshot/snapshot-writer.ts'
import { Tables } from './tables/tables.ts'
import { emptyIndex } from './tables/tombstones.ts'
import * as topics from './topics.ts'
import { transact, tryOperations } from './commands/transaction.ts'
import { crowdingOf } from './usage/crowding.ts'
import { growthOf, sweepStepsMax } from './usage/growth.ts'
import { Watchers } from './watchers.ts'

/** The replicated state. The same log entries lead to the same state, answers and indexes on every server. */
export class StateStore implements StateReader {
  readonly #watchers = new Watchers()
  readonly #changes = new Changes()
  #tables = new Tables(this.#watchers, this.#changes)
  #restores = 0
  /** Index at which this state began: that of the restored snapshot, or 0. */
  #origin = 0
  #settled = 0
  readonly access: AccessReader = accessReader(() => this.#tables)

  /**
   * Applies log entries in order. Invalid requests give a result, never an exception. `writtenAt` is in seconds since
   * 1970, for the versions of keys.
   */
  apply(position: number, command: Command, writtenAt?: number): CommandResult {
    const { applied, indexOffset, kv, catalog, scopes, sessions } = this.#tables
    const index = position + indexOffset
    invariant(index > applied, 'log entries are applied in order', { index, applied })
    this.#tables.applied = index
    kv.sweep()
    kv.versions.writtenAt = writtenAt
    switch (command.type) {
      case 'kv-set':
        return kv.set(command, index)
      case 'kv-delete':
        return kv.delete(command, index)
      case 'register':
      case 'register-as-sent':
        return catalog.register(command, index)
      case 'deregister':
        return catalog.deregister(command, index)
      case 'reap-tombstones':
        kv.reap(command)
        scopes.reap(command)
        return { done: true }
      case 'set-metadata':
        return this.#setMetadata(command)
      case 'raise-format-level':
        return this.#raiseFormatLevel(command)
      case 'set-coordinates':
        return catalog.setCoordinates(command, index)
      case 'set-autopilot':
        return this.#setAutopilot(command, index)
      case 'limit-key-versions':
        kv.versions.limits = command.limits
        return { done: true }
      case 'create-session': {
        const refused = sessionFault(command.session, catalog.host(command.session.node))
        return refused === undefined ? sessions.create(command.session, index) : { refused }
      }
      case 'end-sessions':
        return sessions.end(command.ids, index)
      case 'end-lock-delays':
        sessions.delays.end(command, index)
        return { done: true }
      case 'kv-lock':
        return sessions.lock(command, index)
      case 'kv-unlock':
        return sessions.unlock(command, index)
      case 'transaction': {
        const outcome = transact(this.#tables, command.operations, index)
        return { done: 'rows' in outcome, outcome }
      }
      case 'set-prepared-query':
        return this.#setPreparedQuery(command, index)
      case 'change-access':
      case 'bootstrap-access':
        return this.#tables.access.apply(command, index)
    }
  }

  /** Notifies the watchers of all changes since the last call. Call this after a batch of entries. */
  flush(): void {
    this.#watchers.flush()
    this.#settled = this.applied
  }

  /** Equal on all servers that applied the same entries. */
  hash(): string {
    return this.#tables.hash.digest()
  }

  /** The state as of this call, in chunks that take about a millisecond each. */
  snapshot(): Iterable<Buffer> {
    return writeSnapshot(this.#tables)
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
    const tables = new Tables(this.#watchers, this.#changes)
    const fill = filler(tables, this.#tables)
    const reader = new SnapshotReader(fill, origin === 'log' ? this.formatLevel : newestLevel)
    return {
      add: (chunk) => reader.add(chunk),
      finish: (position) => {
        const index = position + tables.indexOffset
        reader.end()
        invariant(tables.applied <= index, 'a restored state is not newer than the log', {
          applied: tables.applied,
          index,
        })
        // The level may have risen since the snapshot was taken.
        tables.raiseFormatLevel(this.formatLevel)
        this.#tables = tables
        this.#restores += 1
        this.#origin = index
        this.#changes.beginAt(index)
        this.#watchers.touchAll()
        this.flush()
      },
    }
  }

  /** Adapts a snapshot of any cluster to ours, whose log has reached `position`. Our metadata is kept. */
  adoption(position: number): Adoption {
    const { metadata, formatLevel, indexOffset } = this.#tables
    return adoption({ position, indexOffset, metadata: Object.fromEntries(metadata), formatLevel })
  }

  /** Determines what the log and snapshots may contain. */
  get formatLevel(): number {
    return this.#tables.formatLevel
  }

  sizes(): StateSizes {
    const { catalog, kv } = this.#tables
    return { ...catalog.sizes(), keys: kv.size }
  }

  usage(): StateUsage {
    return this.#tables.usage()
  }

  growth(command: Command, roomBytes = 0): number {
    return growthOf(this.#tables, command, roomBytes)
  }

  crowding(command: Command): string | undefined {
    return crowdingOf(this.#tables.catalog, command)
  }

  /** Frees some of the keys that large deletes have left in memory. No answer changes. */
  reclaim(): void {
    for (let step = 0; step < sweepStepsMax; step++) this.#tables.kv.sweep()
  }

  get catalog(): CatalogLookup {
    return this.#tables.catalog
  }

  get restores(): number {
    return this.#restores
  }

  get applied(): number {
    // The entries just before a snapshot may not have been commands.
    return Math.max(this.#tables.applied, this.#origin)
  }

  get settled(): number {
    return this.#settled
  }

  metadata(key: SetMetadataCommand['key']): string | undefined {
    return this.#tables.metadata.get(key)
  }

  /** True if there are tombstones of this index or older. */
  hasTombstones(upTo: number): boolean {
    return this.#tables.kv.hasTombstones(upTo) || this.#tables.scopes.hasTombstones(upTo)
  }

  /**
   * Returns the index up to which tombstones must be removed so that at most `max` of each kind remain, or 0.
   */
  surplusTombstones(max: number): number {
    const { kv, scopes } = this.#tables
    return Math.max(kv.tombstones.surplus(max), scopes.tombstones.surplus(max))
  }

  /** True if the command would change nothing. */
  isRegistered(command: RegisterCommand): boolean {
    return this.#tables.catalog.isRegistered(command)
  }

  watch(watched: readonly Topic[], run: () => void): () => void {
    return this.#watchers.watch(watched, run)
  }

  kv(key: string): Query<KvRecord | undefined> {
    const topic = topics.kvTopic(key)
    return { key: topic, topics: [topic], run: () => this.#tables.kv.get(key) }
  }

  kvVersions(key: string): Query<readonly KeyVersion[]> {
    const { topics, run } = this.kv(key)
    return {
      key: `kv-versions:${key}`,
      topics,
      run: () => {
        const current = run()
        const versions = this.#tables.kv.versions.of(key, current)
        return { index: current.index, value: withLock(versions, current.value) }
      },
    }
  }

  get versionLimits(): VersionLimits {
    return this.#tables.kv.versions.limits
  }

  kvList(prefix: string): ListQuery<KvRecord> {
    return prefixQuery(() => this.#tables.kv, prefix, {
      key: topics.kvPrefixTopic(prefix),
      run: (kv) => kv.list(prefix),
      pages: (kv) => kv.pages(prefix),
    })
  }

  kvKeys(prefix: string, separator: string): ListQuery<string> {
    const cut = { prefix, separator }
    return prefixQuery(() => this.#tables.kv, prefix, {
      key: `kv-keys:${separator.length}:${separator}${prefix}`,
      run: (kv) => kv.keys(cut),
      pages: (kv) => kv.keyPages(cut),
    })
  }

  nodes(): Query<readonly NodeRecord[]> {
    return this.#inCatalog(topics.nodesTopic, (catalog) => catalog.nodes())
  }

  services(): Query<ReadonlyMap<string, readonly string[]>> {
    return this.#inCatalog(topics.servicesTopic, (catalog) => catalog.services())
  }

  instances(service: string): Query<readonly ServiceInstance[]> {
    const all = this.#inCatalog(topics.instancesTopic(service), (catalog) => catalog.instances(service))
    return inSteps(all, () => this.#tables.catalog.prepareService(service, 'instances'))
  }

  node(name: string): Query<NodeWithServices | undefined> {
    return this.#inCatalog(topics.nodeTopic(name), (catalog) => catalog.node(name))
  }

  nodesWithServices(): Query<readonly NodeWithServices[]> {
    const all = this.#inCatalog(topics.nodesWithServicesTopic, (catalog) => catalog.nodesWithServices())
    return inSteps(all, () => this.#tables.catalog.prepareNodes())
  }

  nodesWithChecks(): Query<readonly NodeWithChecks[]> {
    return {
      key: 'nodes-with-checks',
      topics: topics.nodesWithChecksTopics,
      run: () => this.#tables.catalog.nodesWithChecks(),
      prepare: () => this.#tables.catalog.prepareNodes(),
    }
  }

  nodeChecks(node: string): Query<readonly CheckRecord[]> {
    return this.#inCatalog(topics.nodeChecksTopic(node), (catalog) => catalog.nodeChecks(node))
  }

  serviceChecks(service: string): Query<readonly CheckRecord[]> {
    const all = this.#inCatalog(topics.serviceChecksTopic(service), (each) => each.serviceChecks(service))
    return inSteps(all, () => this.#tables.catalog.prepareService(service, 'checks'))
  }

  checksInState(status: CheckStatus | 'any'): Query<readonly CheckRecord[]> {
    return this.#inCatalog(topics.checksTopic(status), (catalog) => catalog.checksInState(status))
  }

  coordinates(): Query<readonly NodeCoordinate[]> {
    return this.#inCatalog(topics.coordinatesTopic, (catalog) => catalog.coordinates())
  }

  coordinateOf(node: string): Coordinate | undefined {
    return this.#tables.catalog.coordinateOf(node)
  }

  autopilot(): Query<AutopilotRecord | undefined> {
    const topic = topics.autopilotTopic
    return {
      key: topic,
      topics: [topic],
      run: () => {
        const { autopilot } = this.#tables
        return { index: autopilot?.modifyIndex ?? emptyIndex, value: autopilot }
      },
    }
  }

  sessions(): Query<readonly SessionRecord[]> {
    return this.#inSessions(topics.sessionsTopic, (sessions) => sessions.all())
  }

  session(id: string): Query<SessionRecord | undefined> {
    return this.#inSessions(topics.sessionTopic(id), (sessions) => sessions.get(id))
  }

  nodeSessions(node: string): Query<readonly SessionRecord[]> {
    return this.#inSessions(topics.nodeSessionsTopic(node), (sessions) => sessions.onNode(node))
  }

  lockDelays(): Query<readonly LockDelay[]> {
    return this.#inSessions(topics.lockDelaysTopic, (sessions) => sessions.delays.all())
  }

  preparedQueries(): Query<readonly PreparedQueryRecord[]> {
    return this.#inScope(topics.preparedQueriesTopic, ({ preparedQueries }) => preparedQueries.all())
  }

  preparedQuery(id: string): Query<PreparedQueryRecord | undefined> {
    return this.#inScope(topics.preparedQueryTopic(id), ({ preparedQueries }) => preparedQueries.get(id))
  }

  preparedQueryFor(idOrName: string): Query<PreparedQueryRecord | undefined> {
    const all = this.preparedQueries()
    return {
      ...all,
      key: `${all.key} for ${idOrName}`,
      run: () => ({ index: all.run().index, value: this.#tables.preparedQueries.find(idOrName) }),
    }
  }

  keyChanges(key: string, { recurse }: { readonly recurse: boolean }): Followed<KeyChange> {
    const isWanted = recurse
      ? (change: KeyChange) => change.key.startsWith(key)
      : (change: KeyChange) => change.key === key
    // Streams report changes of the keys themselves, and no others.
    const own = { topics: [topics.kvPrefixTopic(key)], run: () => this.#tables.kv.list(key) }
    return this.#follow(recurse ? own : this.kv(key), (index) => this.#changes.keys.after(index, isWanted))
  }

  instanceChanges(service: string): Followed<InstanceChange> {
    const name = topics.foldCase(service)
    return this.#follow(this.instances(service), (index) => {
      const marks = this.#changes.instances.after(index, (mark) => topics.foldCase(mark.service) === name)
      return (
        marks &&
        newest(marks, ({ node, id }) => `${node}\0${id}`).map((mark) => ({
          ...mark,
          after: this.#tables.catalog.instance(mark),
        }))
      )
    })
  }

  serviceChanges(): Followed<ServiceChange> {
    return this.#follow(this.services(), (index) => {
      const marks = this.#changes.services.after(index, () => true)
      return (
        marks &&
        newest(marks, ({ service }) => service).map((mark) => ({
          ...mark,
          tags: this.#tables.catalog.tags(mark.service),
        }))
      )
    })
  }

  tryTransaction(operations: readonly Operation[]): TransactionOutcome {
    return tryOperations(this.#tables, operations, this.#tables.applied)
  }

  /**
   * If nothing changed since the index, no changes are missing, even
   * if the history does not reach back that far.
   */
  #follow<T>(
    { topics, run }: Pick<Query<unknown>, 'topics' | 'run'>,
    after: (index: number) => readonly T[] | undefined,
  ): Followed<T> {
    const isQuiet = (index: number): boolean => index >= this.#origin && run().index <= index
    return { topics, after: (index) => after(index) ?? (isQuiet(index) ? [] : undefined) }
  }

  #setMetadata({ key, value }: SetMetadataCommand): CommandResult {
    const { metadata, hash } = this.#tables
    if (metadata.has(key)) return { done: false }
    metadata.set(key, value)
    this.#watchers.touch(topics.metadataTopic)
    hash.text(key)
    hash.text(value)
    return { done: true }
  }

  #raiseFormatLevel({ level }: RaiseFormatLevelCommand): CommandResult {
    if (!this.#tables.raiseFormatLevel(level)) return { done: false }
    this.#watchers.touch(topics.formatLevelTopic)
    this.#tables.hash.text(`format-level ${level}`)
    return { done: true }
  }

  #setAutopilot({ settings, cas }: SetAutopilotCommand, index: number): CommandResult {
    const old = this.#tables.autopilot
    if (cas !== undefined && cas !== (old?.modifyIndex ?? 0)) return { done: false }
    this.#tables.autopilot = { ...settings, createIndex: old?.createIndex ?? index, modifyIndex: index }
    this.#watchers.touch(topics.autopilotTopic)
    this.#tables.hash.text(JSON.stringify(settings))
    return { done: true }
  }

  #setPreparedQuery(command: SetPreparedQueryCommand, index: number): CommandResult {
    const { sessions, preparedQueries } = this.#tables
    const { session = '' } = command.query ?? {}
    if (session !== '' && !sessions.get(topics.foldCase(session))) {
      return { refused: `invalid session ${JSON.stringify(session)}` }
    }
    return preparedQueries.set(command, index)
  }

  #inSessions<T>(topic: Topic, read: (sessions: SessionTable) => T): Query<T> {
    return this.#inScope(topic, ({ sessions }) => read(sessions))
  }

  #inCatalog<T>(topic: Topic, read: (catalog: Catalog) => T): Query<T> {
    return this.#inScope(topic, ({ catalog }) => read(catalog))
  }

  #inScope<T>(topic: Topic, read: (tables: Tables) => T): Query<T> {
    return {
      key: topic,
      topics: [topic],
      isReady: () => this.#tables.scopes.isReady(topic),
      run: () => this.#tables.scopes.answer(topic, () => read(this.#tables)),
    }
  }
}
