import type { Coordinate } from '../domain/coordinate.ts'
import type {
  AutopilotRecord,
  CheckRecord,
  CheckStatus,
  KvRecord,
  ListedCheck,
  NodeRecord,
  LockDelay,
  NodeCoordinate,
  PeerOrigin,
  ServiceInstance,
  ServiceRecord,
  SessionRecord,
  Stamped,
} from './records.ts'
import type { AccessReader } from './access.ts'
import type { InstanceMark, KeyChange, ServiceMark } from './changes.ts'
import type { ExpiringKeysReader } from './tables/expiring-keys.ts'
import type { Schema } from './schema/schema.ts'
import type { TableRef } from './schema/table.ts'
import type { CustomStore, StoreRef } from './schema/custom-store.ts'
import type { StoreQueries, TableQueries } from './schema/table-queries.ts'
import type { Command, RegisterCommand, SetMetadataCommand } from './commands/command.ts'
import type { Operation, TransactionOutcome } from './commands/operations.ts'
import type { KeyEdit, KeyVersion, VersionLimits } from './tables/key-versions.ts'
import type { OrderedMap } from './tables/ordered-map.ts'

/** A part of the state that can change. Opaque outside of `src/state`. */
export type Topic = string

export interface Answer<T> {
  /** The `X-Consul-Index` of this answer. At least 1, and it only decreases when a snapshot is restored. */
  readonly index: number
  readonly value: T
}

export interface NodeWithServices {
  readonly node: NodeRecord
  /** Sorted by ID. */
  readonly services: readonly ServiceRecord[]
  /** Set if the node is imported. */
  readonly peer?: PeerOrigin
}

export interface NodeWithChecks extends NodeWithServices {
  /** Sorted by ID. */
  readonly checks: readonly CheckRecord[]
}

/** The names of services, sorted. One name may be in both lists. */
export interface ServiceNames {
  /** The services that have a proxy or a native instance. */
  readonly inMesh: readonly string[]
  /** The services with an instance that is neither a proxy, nor a gateway, nor native. */
  readonly plain: readonly string[]
}

/** A read that can be repeated when one of its topics changes. */
export interface Query<T> {
  /** Identifies the query with its arguments, for caches. */
  readonly key: string
  readonly topics: readonly Topic[]
  /** Topics that also affect the result, but change so often that waiting clients are only notified periodically. */
  readonly busyTopics?: readonly Topic[] | undefined
  run(): Answer<T>
  /** Whether `run` only has to return the last answer again. Undefined if unknown. */
  isReady?(): boolean
  /**
   * For long lists, returns steps of less than a millisecond after which
   * `run` is fast. Undefined if it already is, so always after all steps were taken.
   */
  prepare?(): Iterable<unknown> | undefined
  /** The peering that the answer comes from now, if any. A change of it raises the index. */
  peering?(): PeeringStatus | undefined
}

export interface PeeringStatus {
  readonly name: string
  /** Such as `ACTIVE`. */
  readonly state: string
  /** The peer has yet to send the answer. Readers must fail, because the empty value would be a guess. */
  readonly isAwaited: boolean
}

export interface ListQuery<Row> extends Query<readonly Row[]> {
  /**
   * Returns a long list as of this call, in pages of less than a millisecond each. Undefined for short lists.
   */
  pages(): Pages<Row> | undefined
}

/** The rows of a long list. They may be iterated several times. */
export interface Pages<Row> extends Iterable<readonly Row[]> {
  /** An upper bound, if it is known without a visit to the pages. */
  readonly rowsMax?: number
}

export type { KeyChange, KeyEdit, KeyVersion, VersionLimits }

/** The current state of an instance after one or more changes. `after` is undefined if it was removed. */
export interface InstanceChange extends InstanceMark {
  readonly after: ServiceInstance | undefined
}

/** The current tags of a service. Undefined if it was removed. */
export interface ServiceChange extends ServiceMark {
  readonly tags: readonly string[] | undefined
}

/** A part of the state whose latest changes are available individually. */
export interface Followed<Change> {
  readonly topics: readonly Topic[]
  /** Returns the changes after an index, oldest first, or undefined if some may be missing. */
  after(index: number): readonly Change[] | undefined
}

export interface FollowedInstances extends Followed<InstanceChange> {
  /** All instances now. `after` continues from them. */
  present(): readonly ServiceInstance[]
}

export interface FollowedServices extends Followed<ServiceChange> {
  /** All services with their tags now. `after` continues from them. */
  present(): ReadonlyMap<string, readonly string[]>
}

/** The lists from which programs learn the names of services. Those of `StateReader` show the catalog alone. */
export interface CatalogLists extends Pick<
  StateReader,
  'services' | 'nodesWithServices' | 'tagsOrNodesChanged'
> {
  serviceChecks(service: string): Query<readonly ListedCheck[]>
  checksInState(status: CheckStatus | 'any'): Query<readonly ListedCheck[]>
}

/** Without the local instances of shared names, and with the imports of listed names. Imported rows come last. */
export interface DiscoveredLists extends CatalogLists {
  /** The instances of all listed names. */
  imports(): readonly ServiceInstance[]
  /** Changes of `services`, for one reader. */
  serviceChanges(): FollowedServices
}

/** Number of records of each kind. */
export interface StateSizes {
  readonly nodes: number
  /** Names that differ only in case count once. */
  readonly services: number
  readonly instances: number
  /** May briefly include keys of a large range that was just deleted. */
  readonly keys: number
}

/** Estimated memory of the state. */
export interface StateUsage {
  /** Keys with their values, the catalog, sessions and the declared tables. */
  readonly recordBytes: number
  /** The part of `recordBytes` that the catalog takes. */
  readonly catalogBytes: number
  /** Key versions, the health history, tombstones and lock delays. They have limits of their own, and deletes add to them. */
  readonly historyBytes: number
}

/** Finds single records of the catalog as registered, without overlays. Names of nodes ignore case. */
export interface CatalogLookup {
  nodeRecord(name: string): NodeRecord | undefined
  nodeById(id: string): NodeRecord | undefined
  service(node: string, id: string): ServiceRecord | undefined
  /** Like `service`, but with its overlay applied, as readers see it. */
  shownService(node: string, id: string): ServiceRecord | undefined
  check(node: string, id: string): CheckRecord | undefined
  /** True if the command would change nothing. */
  isRegistered(command: RegisterCommand): boolean
}

export interface InstanceCounts {
  readonly byKind: ReadonlyMap<string, number>
  readonly native: number
  /** As Consul counts them: those without a kind, except the servers. */
  readonly billable: number
}

export type CatalogCounts = InstanceCounts & Omit<StateSizes, 'keys'>

/** Sessions by ID and lock delays by key, at one point in time. */
export interface SessionCopies {
  readonly sessions: OrderedMap<SessionRecord>
  readonly lockDelays: OrderedMap<LockDelay>
}

/** The registry as known to one server, with synchronous reads. Returned values are immutable. */
export interface StateReader {
  readonly schema: Schema
  table<Row extends Stamped, Unique extends string, Group extends string>(
    table: TableRef<Row, Unique, Group>,
  ): TableQueries<Row, Unique, Group>
  store<Store extends CustomStore>(table: StoreRef<Store>): StoreQueries<Store>
  readonly access: AccessReader
  /** A restore replaces this object, so do not hold on to it. */
  readonly catalog: CatalogLookup
  sizes(): StateSizes
  usage(): StateUsage
  /** True while the service has instances, and afterwards as long as its tombstone remains. */
  remembersService(name: string): boolean
  /** What a command of a feature would register in the catalog. */
  registrationIn(command: Command): RegisterCommand | undefined
  kv(key: string): Query<KvRecord | undefined>
  /** The latest versions of a key, newest first. The current value is always one of them. */
  kvVersions(key: string): Query<readonly KeyVersion[]>
  /** The changes behind the versions of all keys, newest first. */
  kvEdits(): Query<Iterable<KeyEdit>>
  /** A restore replaces this object, so do not hold on to it. */
  readonly expiringKeys: ExpiringKeysReader
  /** When the oldest kept change of any key was written, in seconds since 1970. */
  readonly oldestVersionAt: number | undefined
  /** How many versions are kept. */
  readonly versionLimits: VersionLimits
  /**
   * Sorted by the bytes of the keys. If there are none, the answer changes with every write of any key, as in
   * Consul. So clients that poll several prefixes in turn are not held up by an empty one.
   */
  kvList(prefix: string): ListQuery<KvRecord>
  /**
   * Names are cut after the first `separator` behind the prefix, and listed
   * once. An empty separator gives whole keys.
   */
  kvKeys(prefix: string, separator: string): ListQuery<string>
  /** Sorted by name. */
  nodes(): Query<readonly NodeRecord[]>
  /** The name of each service with the tags of all its instances, both sorted. */
  services(): Query<ReadonlyMap<string, readonly string[]>>
  /** The name ignores case. Sorted by node, then by service ID. */
  instances(service: string): Query<readonly ServiceInstance[]>
  /** What a program finds under the name: a peer's instances while it is shared, whatever their health, or else `instances`. */
  discovered(service: string): Query<readonly ServiceInstance[]>
  /** The peer of each shared name. The names are case-folded. */
  sharedNames(): Query<ReadonlyMap<string, string>>
  /** The lists that agree with `discovered`. */
  readonly discoveredLists: DiscoveredLists
  /** The proxies of a service and its native instances, in the same order. */
  connectInstances(service: string): Query<readonly ServiceInstance[]>
  /** Its index only moves from format level 4. */
  serviceNames(): Query<ServiceNames>
  /** The case-folded names with an instance of that kind, sorted. Its index only moves from format level 5. */
  meshGatewayNames(): Query<readonly string[]>
  /** Returns a node with its services. The name ignores case. */
  node(name: string): Query<NodeWithServices | undefined>
  /** All nodes, sorted by name. */
  nodesWithServices(): Query<readonly NodeWithServices[]>
  /** The index of `services` and `nodes` together, without the cost of building either list. */
  tagsOrNodesChanged(): Query<undefined>
  /** Has the index of `nodesWithServices`. */
  catalogCounts(): Query<CatalogCounts>
  /** Like `nodesWithServices`, with all checks. */
  nodesWithChecks(): Query<readonly NodeWithChecks[]>
  nodeChecks(node: string): Query<readonly CheckRecord[]>
  /** `node` and `nodeChecks` without overlays: what the agent of the node compares with its own records. */
  registeredNode(name: string): Query<NodeWithServices | undefined>
  registeredChecks(node: string): Query<readonly CheckRecord[]>
  /** Sorted by node, then by check ID. */
  serviceChecks(service: string): Query<readonly CheckRecord[]>
  checksInState(status: CheckStatus | 'any'): Query<readonly CheckRecord[]>
  /** Sorted by node. */
  coordinates(): Query<readonly NodeCoordinate[]>
  /** The row of one node, if it has one, with the index of all coordinates. */
  nodeCoordinates(node: string): Query<readonly NodeCoordinate[]>
  /** Coordinate of a node, whose name ignores case. Used to sort answers that do not wait for coordinates. */
  coordinateOf(node: string): Coordinate | undefined
  /** Undefined until the cluster's first leader has written it. */
  metadata(key: SetMetadataCommand['key']): string | undefined
  /** Undefined until the cluster's first leader has written them. */
  autopilot(): Query<AutopilotRecord | undefined>
  /** Sorted by ID. */
  sessions(): Query<readonly SessionRecord[]>
  session(id: string): Query<SessionRecord | undefined>
  /** Sessions on a node. The name ignores case. */
  nodeSessions(node: string): Query<readonly SessionRecord[]>
  /** Keys that cannot be locked yet. */
  lockDelays(): Query<readonly LockDelay[]>
  /** Costs nothing, and `forEachChange` compares two results in the time of their differences. */
  copySessions(): SessionCopies
  /** Changes of one key, or of all keys with this prefix. */
  keyChanges(key: string, how: { readonly recurse: boolean }): Followed<KeyChange>
  /** Changes of `discovered`, for one reader. */
  instanceChanges(service: string): FollowedInstances
  /** The instances of all services that changed after an index, or undefined if some may be missing. */
  instanceMarksAfter(index: number): readonly InstanceMark[] | undefined
  serviceChanges(): Followed<ServiceChange>
  /** Returns the result that a transaction would have now, without changing anything. */
  tryTransaction(operations: readonly Operation[]): TransactionOutcome
  /** How often a snapshot replaced the whole state. Indexes can only decrease then. */
  readonly restores: number
  /** Whether the latest restore of a backup that this process applied has undone the write with this index. */
  isUndone(index: number): boolean
  /** Determines what the log and snapshots of this cluster may contain. See "Format levels" in DESIGN.md. */
  readonly formatLevel: number
  /** Index of the newest applied log entry. */
  readonly applied: number
  /** Subtracting this from an index gives a log position. Only restoring a snapshot from another cluster raises it. */
  readonly indexOffset: number
  /** Watchers were notified of all changes up to this index. */
  readonly settled: number
  /** The fraction of the configured key versions and health history that this namespace may keep. */
  readonly historyShare: number
  /** The most that this namespace's own size limit leaves for key versions. Infinity without one. */
  readonly versionBytesMax: number
  /** Precedes the log entries for this state, unless it is the namespace `default`. */
  readonly envelope: Buffer | undefined
  /** Calls `run` once, after the batch of log entries that changed one of the topics. */
  watch(topics: readonly Topic[], run: () => void): () => void
}
