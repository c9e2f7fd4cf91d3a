import type { Coordinate } from '../domain/coordinate.ts'
import type { AccessReader } from './access.ts'
import { accessReader } from './access-reader.ts'
import type { Catalog } from './catalog/catalog.ts'
import type { Host } from './catalog/host.ts'
import { inSteps } from './catalog/preparation.ts'
import { newest, type InstanceMark, type KeyChange } from './changes.ts'
import type { Operation, TransactionOutcome } from './commands/operations.ts'
import { tryOperations } from './commands/transaction.ts'
import { prefixQuery } from './prefix-query.ts'
import type {
  CatalogCounts,
  DiscoveredLists,
  Followed,
  FollowedInstances,
  InstanceChange,
  ListQuery,
  NodeWithChecks,
  NodeWithServices,
  Query,
  ServiceChange,
  ServiceNames,
  SessionCopies,
  Topic,
} from './reader.ts'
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
  Stamped,
} from './records.ts'
import { undeclared, type Schema } from './schema/schema.ts'
import type { TableRef } from './schema/table.ts'
import type { CustomStore, StoreRef } from './schema/custom-store.ts'
import { storeQueries, tableQueries, type StoreQueries, type TableQueries } from './schema/table-queries.ts'
import { scopedQuery } from './scoped-query.ts'
import { SharedLists } from './shared-lists.ts'
import { followShared, SharedOrLocal, SharedQueries } from './shared-names.ts'
import { withLock, type KeyEdit, type KeyVersion, type VersionLimits } from './tables/key-versions.ts'
import type { SessionTable } from './tables/session-table.ts'
import type { ExpiringKeysReader } from './tables/expiring-keys.ts'
import type { Tables } from './tables/tables.ts'
import { emptyIndex } from './tables/tombstones.ts'
import * as topics from './topics.ts'

/** The queries of `StateReader`. A query reads `tables` when it runs, because a restore replaces them. */
export class StateQueries {
  readonly schema: Schema
  readonly access: AccessReader = accessReader(this)
  protected tables: Tables
  /** Index at which this state began: that of the restored snapshot, or 0. */
  protected origin = 0
  readonly #current = (): Tables => this.tables
  readonly #declared: ReadonlyMap<string, unknown>
  readonly #shared: SharedQueries
  readonly discoveredLists: DiscoveredLists

  constructor(tables: Tables) {
    this.tables = tables
    this.schema = tables.schema
    const shared = this.schema.tables.find(({ sharedNames }) => sharedNames)?.sharedNames
    this.#shared = new SharedQueries(this, shared, this.#current)
    this.discoveredLists = new SharedLists(this, this.#shared)
    this.#declared = new Map(this.schema.tables.map((each) => [each.name, tableQueries(each, this.#current)]))
  }

  table<Row extends Stamped, Unique extends string, Group extends string>({
    name,
  }: TableRef<Row, Unique, Group>): TableQueries<Row, Unique, Group> {
    return (this.#declared.get(name) ?? undeclared(name)) as TableQueries<Row, Unique, Group>
  }

  store<Store extends CustomStore>(table: StoreRef<Store>): StoreQueries<Store> {
    return storeQueries(table, this.#current)
  }

  kv(key: string): Query<KvRecord | undefined> {
    const topic = topics.kvTopic(key)
    return { key: topic, topics: [topic], run: () => this.tables.kv.get(key) }
  }

  get expiringKeys(): ExpiringKeysReader {
    return this.tables.kv.expiring
  }

  kvVersions(key: string): Query<readonly KeyVersion[]> {
    const { topics, run } = this.kv(key)
    const erasures = (): number => this.tables.kv.versions.erasures
    return {
      // A blocking query may outlast a purge.
      get key() {
        return `kv-versions:${erasures()}:${key}`
      },
      topics,
      run: () => {
        const current = run()
        const versions = this.tables.kv.versions.of(key, current)
        return { index: current.index, value: withLock(versions, current.value) }
      },
    }
  }

  kvEdits(): Query<Iterable<KeyEdit>> {
    return {
      key: `kv-edits:${this.tables.kv.versions.erasures}`,
      topics: [],
      busyTopics: [topics.keysTopic],
      run: () => ({
        index: Math.max(this.tables.kv.changedAt, emptyIndex),
        value: this.tables.kv.versions.edits(),
      }),
    }
  }

  get oldestVersionAt(): number | undefined {
    return this.tables.kv.versions.oldestAt
  }

  get versionLimits(): VersionLimits {
    return this.tables.kv.versions.limits
  }

  kvList(prefix: string): ListQuery<KvRecord> {
    return prefixQuery(() => this.tables.kv, prefix, {
      key: topics.kvPrefixTopic(prefix),
      run: (kv) => kv.list(prefix),
      pages: (kv) => kv.pages(prefix),
    })
  }

  kvKeys(prefix: string, separator: string): ListQuery<string> {
    const cut = { prefix, separator }
    return prefixQuery(() => this.tables.kv, prefix, {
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

  tagsOrNodesChanged(): Query<undefined> {
    const both = [topics.servicesTopic, topics.nodesTopic]
    const index = (): number => Math.max(...both.map((topic) => this.tables.scopes.indexOf(topic)))
    return { key: 'tags-or-nodes', topics: both, run: () => ({ index: index(), value: undefined }) }
  }

  instances(service: string): Query<readonly ServiceInstance[]> {
    const all = this.#inCatalog(topics.instancesTopic(service), (catalog) => catalog.instances(service))
    return inSteps(all, () => this.tables.catalog.prepareService(service, 'instances'))
  }

  discovered(service: string): Query<readonly ServiceInstance[]> {
    return new SharedOrLocal(this.#shared, service, this.instances(service))
  }

  sharedNames(): Query<ReadonlyMap<string, string>> {
    return this.#shared.peers()
  }

  connectInstances(service: string): Query<readonly ServiceInstance[]> {
    return this.#inCatalog(topics.connectTopic(service), ({ mesh }) => mesh.instances(service))
  }

  serviceNames(): Query<ServiceNames> {
    return this.#inCatalog(topics.serviceNamesTopic, ({ mesh }) => mesh.names())
  }

  meshGatewayNames(): Query<readonly string[]> {
    return this.#beside(topics.serviceNamesTopic, 'mesh-gateway-names', ({ mesh }) => mesh.meshGatewayNames())
  }

  node(name: string): Query<NodeWithServices | undefined> {
    return this.#inCatalog(topics.nodeTopic(name), (catalog) => catalog.node(name))
  }

  nodesWithServices(): Query<readonly NodeWithServices[]> {
    const all = this.#inCatalog(topics.nodesWithServicesTopic, (catalog) => catalog.nodesWithServices())
    return inSteps(all, () => this.tables.catalog.prepareNodes())
  }

  catalogCounts(): Query<CatalogCounts> {
    return this.#beside(topics.nodesWithServicesTopic, 'catalog-counts', (catalog) => ({
      ...catalog.sizes(),
      ...catalog.mesh.counter.copy(),
    }))
  }

  nodesWithChecks(): Query<readonly NodeWithChecks[]> {
    return {
      key: 'nodes-with-checks',
      topics: topics.nodesWithChecksTopics,
      run: () => this.tables.catalog.nodesWithChecks(),
      prepare: () => this.tables.catalog.prepareNodes(),
    }
  }

  nodeChecks(node: string): Query<readonly CheckRecord[]> {
    return this.#inCatalog(topics.nodeChecksTopic(node), (catalog) => catalog.nodeChecks(node))
  }

  registeredNode(name: string): Query<NodeWithServices | undefined> {
    return this.#registered(
      topics.nodeTopic(name),
      name,
      (host) => host && { node: host.record, services: host.services() },
    )
  }

  registeredChecks(node: string): Query<readonly CheckRecord[]> {
    return this.#registered(topics.nodeChecksTopic(node), node, (host) => host?.checks() ?? [])
  }

  /** The scope keeps only the answer with overlays, but its index covers this one too. */
  #registered<T>(topic: Topic, node: string, read: (host: Host | undefined) => T): Query<T> {
    return this.#beside(topic, `registered ${topic}`, (catalog) => read(catalog.host(node)))
  }

  serviceChecks(service: string): Query<readonly CheckRecord[]> {
    const all = this.#inCatalog(topics.serviceChecksTopic(service), (each) => each.serviceChecks(service))
    return inSteps(all, () => this.tables.catalog.prepareService(service, 'checks'))
  }

  checksInState(status: CheckStatus | 'any'): Query<readonly CheckRecord[]> {
    return this.#inCatalog(topics.checksTopic(status), (catalog) => catalog.checksInState(status))
  }

  coordinates(): Query<readonly NodeCoordinate[]> {
    return this.#inCatalog(topics.coordinatesTopic, (catalog) => catalog.hosts().flatMap(coordinatesOf))
  }

  nodeCoordinates(node: string): Query<readonly NodeCoordinate[]> {
    const key = `coordinates of ${topics.foldCase(node)}`
    return this.#beside(topics.coordinatesTopic, key, (catalog) => coordinatesOf(catalog.host(node)))
  }

  coordinateOf(node: string): Coordinate | undefined {
    return this.tables.catalog.host(node)?.coordinate
  }

  autopilot(): Query<AutopilotRecord | undefined> {
    const topic = topics.autopilotTopic
    return {
      key: topic,
      topics: [topic],
      run: () => {
        const { autopilot } = this.tables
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

  copySessions(): SessionCopies {
    const { sessions } = this.tables
    return { sessions: sessions.copy(), lockDelays: sessions.delays.copy() }
  }

  keyChanges(key: string, { recurse }: { readonly recurse: boolean }): Followed<KeyChange> {
    const isWanted = recurse
      ? (change: KeyChange) => change.key.startsWith(key)
      : (change: KeyChange) => change.key === key
    // Streams report changes of the keys themselves, and no others.
    const own = { topics: [topics.kvPrefixTopic(key)], run: () => this.tables.kv.list(key) }
    return this.#follow(recurse ? own : this.kv(key), (index) =>
      this.tables.changes.keys.after(index, isWanted),
    )
  }

  instanceChanges(service: string): FollowedInstances {
    return followShared(this.discovered(service), this.#localChanges(service))
  }

  #localChanges(service: string): Followed<InstanceChange> {
    const name = topics.foldCase(service)
    return this.#follow(this.instances(service), (index) => {
      // The reader may still have the instances of a peer under this name.
      if (index < this.tables.sharingChangedAt) return undefined
      const marks = this.tables.changes.instances.after(
        index,
        (mark) => topics.foldCase(mark.service) === name,
      )
      return (
        marks &&
        newest(marks, ({ node, id }) => `${node}\0${id}`).map((mark) => ({
          ...mark,
          after: this.tables.catalog.instance(mark),
        }))
      )
    })
  }

  instanceMarksAfter(index: number): readonly InstanceMark[] | undefined {
    return this.tables.changes.instances.after(index, () => true)
  }

  serviceChanges(): Followed<ServiceChange> {
    return this.#follow(this.services(), (index) => {
      const marks = this.tables.changes.services.after(index, () => true)
      return (
        marks &&
        newest(marks, ({ service }) => service).map((mark) => ({
          ...mark,
          tags: this.tables.catalog.tags(mark.service),
        }))
      )
    })
  }

  tryTransaction(operations: readonly Operation[]): TransactionOutcome {
    return tryOperations(this.tables, operations, this.tables.applied)
  }

  /**
   * If nothing changed since the index, no changes are missing, even
   * if the history does not reach back that far.
   */
  #follow<T>(
    { topics, run }: Pick<Query<unknown>, 'topics' | 'run'>,
    after: (index: number) => readonly T[] | undefined,
  ): Followed<T> {
    const isQuiet = (index: number): boolean => index >= this.origin && run().index <= index
    return { topics, after: (index) => after(index) ?? (isQuiet(index) ? [] : undefined) }
  }

  /** A second answer with the index of a scope, which keeps only its own. */
  #beside<T>(topic: Topic, key: string, read: (catalog: Catalog) => T): Query<T> {
    return {
      key,
      topics: [topic],
      run: () => ({ index: this.tables.scopes.indexOf(topic), value: read(this.tables.catalog) }),
    }
  }

  #inSessions<T>(topic: Topic, read: (sessions: SessionTable) => T): Query<T> {
    return scopedQuery(this.#current, topic, ({ sessions }) => read(sessions))
  }

  #inCatalog<T>(topic: Topic, read: (catalog: Catalog) => T): Query<T> {
    return scopedQuery(this.#current, topic, ({ catalog }) => read(catalog))
  }
}

function coordinatesOf(host: Host | undefined): readonly NodeCoordinate[] {
  return host?.coordinate ? [{ node: host.record.name, coordinate: host.coordinate }] : []
}
