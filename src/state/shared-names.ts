/** Shared names: plain service names that a feature answers with the instances of a peer, in place of the catalog's. */
import type { FollowedInstances, Answer, Followed, InstanceChange, Query, StateReader } from './reader.ts'
import type { ServiceInstance } from './records.ts'

type State = Pick<StateReader, 'table'>
type Instances = readonly ServiceInstance[]

/** Declared by one table. Whatever changes the result of `peerOf` must call `StateWriter.sharingChanged`. */
export interface SharedNames {
  /** Undefined unless the name is shared. It runs for every read of a service, so it must be fast. */
  peerOf(state: State, service: string): string | undefined
  /** Its topics and its index also change when the name stops being shared with this peer. */
  instances(state: State, peer: string, service: string): Query<Instances>
  /** Case-folded and sorted. */
  all(state: State): Query<readonly string[]>
}

/**
 * Each method goes to the catalog or to the peer, whichever has the name at that moment. So a name that is not
 * shared has exactly the index and the topics of the catalog.
 */
export function sharedOrLocal(
  state: State,
  shared: SharedNames,
  service: string,
  local: Query<Instances>,
): Query<Instances> {
  let imported: { readonly peer: string; readonly query: Query<Instances> } | undefined
  const current = (): Query<Instances> => {
    const peer = shared.peerOf(state, service)
    if (peer === undefined) return local
    if (imported?.peer !== peer) imported = { peer, query: shared.instances(state, peer, service) }
    return imported.query
  }
  return {
    key: `discovered ${local.key}`,
    get topics() {
      return current().topics
    },
    run: () => current().run(),
    prepare: () => current().prepare?.(),
    peering: () => current().peering?.(),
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
  const [old, kept] = [new Set(before), new Set(after)]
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
  differences.set(after, (differences.get(after) ?? new WeakMap()).set(before, { index, value }))
  return value
}

const keyOf = ({ node, service }: ServiceInstance): string => `${node.name}\0${service.id}`
