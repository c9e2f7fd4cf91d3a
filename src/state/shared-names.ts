/** Shared names: plain service names that a feature answers with the instances of a peer, in place of the catalog's. */
import type {
  Answer,
  Followed,
  FollowedInstances,
  InstanceChange,
  PeeringStatus,
  Query,
  StateReader,
  Topic,
} from './reader.ts'
import type { ServiceInstance } from './records.ts'
import type { Tables } from './tables/tables.ts'
import { emptyIndex } from './tables/tombstones.ts'
import { foldCase, sharingTopic } from './topics.ts'

type State = Pick<StateReader, 'table'>
type Instances = readonly ServiceInstance[]

/** Declared by one table. Whatever changes the result of `peers` or `listed` must call `StateWriter.sharingChanged`. */
export interface SharedNames {
  /** The peer of each shared name. The names are case-folded. */
  peers(state: State): Query<ReadonlyMap<string, string>>
  /** The shared names that also appear in the lists of services and checks. */
  listed(state: State): readonly string[]
  /** Its topics and its index also change when the name stops being shared with this peer. */
  instances(state: State, peer: string, service: string): Query<Instances>
}

type SharingTables = Pick<Tables, 'sharingChangedAt' | 'scopes'>

/** For a state whose schema has no table that shares names. */
const noNames: SharedNames = {
  peers: () => ({ key: 'no names', topics: [], run: () => ({ index: emptyIndex, value: new Map() }) }),
  listed: () => [],
  instances: () => ({ key: 'no instances', topics: [], run: () => ({ index: emptyIndex, value: [] }) }),
}

/** Finds the query of a shared name. Every read of a service asks several times, so results are kept until sharing changes. */
export class SharedQueries {
  readonly #state: State
  readonly #declared: SharedNames
  readonly #tables: () => SharingTables
  #peers: ReadonlyMap<string, string> = new Map()
  #listed: ReadonlySet<string> = new Set()
  readonly #queries = new Map<string, Query<Instances>>()
  /** Weak, or the tables that a restore has replaced would stay in memory until the next read. */
  readonly #readAt = new WeakMap<object, number>()

  constructor(state: State, declared: SharedNames | undefined, tables: () => SharingTables) {
    this.#state = state
    this.#declared = declared ?? noNames
    this.#tables = tables
  }

  get isEmpty(): boolean {
    this.#refresh()
    return this.#peers.size === 0
  }

  /** Undefined unless the name is shared now. */
  of(service: string): Query<Instances> | undefined {
    if (this.isEmpty) return undefined
    const name = foldCase(service)
    const peer = this.#peers.get(name)
    if (peer === undefined) return undefined
    return this.#queries.getOrInsertComputed(name, () => this.#declared.instances(this.#state, peer, name))
  }

  /** The queries of all listed names, or only that of `service` if it is listed. */
  listed(service?: string): readonly Query<Instances>[] {
    this.#refresh()
    const names = service === undefined ? [...this.#listed] : [foldCase(service)]
    return names.flatMap((name) => (this.#listed.has(name) && this.of(name)) || [])
  }

  peers(): Query<ReadonlyMap<string, string>> {
    // The declared table also changes with each state of a link, which concerns no reader of the names.
    return { ...this.#declared.peers(this.#state), topics: [sharingTopic] }
  }

  /** Those of the table that declares the names. */
  get recordTopics(): readonly Topic[] {
    return this.#declared.peers(this.#state).topics
  }

  /** The last change of that table, or 0 if it has never had a record. Snapshots keep it. */
  get recordIndex(): number {
    const { scopes } = this.#tables()
    return Math.max(0, ...this.recordTopics.map((topic) => (scopes.has(topic) ? scopes.indexOf(topic) : 0)))
  }

  /** When a name last became shared, listed or local, or 0 if none has since this state began. */
  get changedAt(): number {
    return this.#tables().sharingChangedAt
  }

  #refresh(): void {
    const tables = this.#tables()
    if (this.#readAt.get(tables) === tables.sharingChangedAt) return
    this.#readAt.set(tables, tables.sharingChangedAt)
    this.#peers = this.peers().run().value
    this.#listed = new Set(this.#declared.listed(this.#state))
    this.#queries.clear()
  }
}

/**
 * Each method goes to the catalog or to the peer, whichever has the name at that moment. So a name that is not shared has
 * exactly the index and the topics of the catalog.
 *
 * It is a class because V8 takes microseconds to create an object literal with a getter. A spread does not copy it.
 */
export class SharedOrLocal implements Query<Instances> {
  readonly key: string
  readonly #shared: SharedQueries
  readonly #service: string
  readonly #local: Query<Instances>

  constructor(shared: SharedQueries, service: string, local: Query<Instances>) {
    this.key = `discovered ${local.key}`
    this.#shared = shared
    this.#service = service
    this.#local = local
  }

  get topics(): readonly Topic[] {
    return this.#current().topics
  }

  run(): Answer<Instances> {
    return this.#current().run()
  }

  prepare(): Iterable<unknown> | undefined {
    return this.#current().prepare?.()
  }

  peering(): PeeringStatus | undefined {
    return this.#current().peering?.()
  }

  #current(): Query<Instances> {
    return this.#shared.of(this.#service) ?? this.#local
  }
}

interface Seen extends Answer<Instances> {
  /** Undefined while the name is not shared. */
  readonly peer: string | undefined
}

/**
 * The changes of a name for one reader. The catalog's history does not cover imports, so those of a shared name are the
 * difference to the list that the reader had at its position. A reader that resumes has no such list, and starts again.
 */
export function followShared(query: Query<Instances>, local: Followed<InstanceChange>): FollowedInstances {
  let base: Seen | undefined
  let latest: Seen | undefined
  const look = (): Seen => {
    const peer = query.peering?.()?.name
    // A stream of a local name must neither build the whole list for each change nor retain it.
    return (latest = peer === undefined ? notShared : { ...query.run(), peer })
  }
  return {
    get topics() {
      return query.topics
    },
    present() {
      base = look()
      return query.run().value
    },
    after(position) {
      if (latest && latest.index <= position) base = latest
      const now = look()
      if (now.peer === undefined) return local.after(position)
      if (now.index <= position) return []
      return base?.peer === now.peer ? difference(base.value, now) : undefined
    },
  }
}

const notShared: Seen = { index: 0, value: [], peer: undefined }

/** All streams of a name compare the same two lists. Weak on both, so that no list keeps its predecessors alive. */
const differences = new WeakMap<Instances, WeakMap<Instances, Answer<readonly InstanceChange[]>>>()

/** An instance that has not changed is the same object in both lists. */
function difference(
  before: Instances,
  { index, value: after }: Answer<Instances>,
): readonly InstanceChange[] {
  if (before === after) return []
  const known = differences.get(after)?.get(before)
  if (known?.index === index) return known.value
  const old = new Set(before)
  const kept = new Set(after)
  const changed = after.filter((each) => !old.has(each))
  const replaced = new Set(changed.map(keyOf))
  const removed = before.filter((each) => !kept.has(each) && !replaced.has(keyOf(each)))
  const markOf = ({ node, service }: ServiceInstance): Omit<InstanceChange, 'after'> => {
    return { index, service: service.name, node: node.name, id: service.id }
  }
  const value = [
    ...changed.map((each) => ({ ...markOf(each), after: each })),
    ...removed.map((each) => ({ ...markOf(each), after: undefined })),
  ]
  differences.getOrInsertComputed(after, () => new WeakMap()).set(before, { index, value })
  return value
}

const keyOf = ({ node, service }: ServiceInstance): string => `${node.name}\0${service.id}`
