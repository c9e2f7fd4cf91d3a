/** DNS on a client agent. Services and nodes of this datacenter come from the cache, all else from servers. */
import type { Clock } from '../../../base/clock.ts'
import { stopAll, type Stop } from '../../../base/stop.ts'
import type { DnsConfig } from '../../../config/dns.ts'
import { canTakeTraffic } from '../../../dns/answer/candidates.ts'
import { pending, type Directory, type Pending } from '../../../dns/directory/directory.ts'
import type { Authorizer } from '../../../ports/access.ts'
import type { NodeWithServices, Query, Topic } from '../../../state/reader.ts'
import type { NodeRecord, ServiceInstance } from '../../../state/records.ts'
import { foldCase } from '../../../state/topics.ts'
import type { Subject } from '../protocol.ts'
import type { Cache, EntryRef } from './cache.ts'
import type { Contact } from './entry.ts'
import { FloodGuard, isListed } from './flood-guard.ts'
import type { OwnNode } from './own/own-node.ts'
import { withOwnInstances } from './own/records.ts'
import type { Own } from './own/rows.ts'

export interface DirectoryParts {
  readonly cache: Cache
  readonly clock: Clock
  readonly remote: Directory
  /** The secret of the DNS token. */
  readonly secret: () => string
  /** The DNS token's permissions as far as the agent knows them. Undefined while ACLs are disabled. */
  readonly viewer: (() => Authorizer) | undefined
  readonly settings: () => Pick<DnsConfig, 'allowStale' | 'maxStaleMs' | 'onlyPassing'>
  readonly ownNode: OwnNode
}

export function cachedDirectory(parts: DirectoryParts): Directory {
  const { cache, remote, viewer, ownNode } = parts

  const floods = { service: new FloodGuard(parts.clock), node: new FloodGuard(parts.clock) }

  const use = (subject: Subject): EntryRef | undefined => {
    const held = cache.use(parts.secret(), subject)
    return held && held.view.statusOf(held.entry) !== 'refused' ? held : undefined
  }
  /** The name's entry or, during a flood, the list that lacks the name. Undefined if servers must be queried. */
  const find = (
    kind: 'service' | 'node',
    name: string,
    datacenter: string | undefined,
  ): EntryRef | undefined => {
    if (datacenter !== undefined || !parts.settings().allowStale) return undefined
    const subject: Subject = `${kind}:${name}`
    const list = !cache.has(parts.secret(), subject) && floods[kind].note() ? use(`${kind}s:`) : undefined
    return list && !isListed(list.entry, name) ? list : use(subject)
  }
  const ownOf = (held: EntryRef): Own | undefined => ownNode.own(held, viewer?.() ?? { allows: () => true })

  return {
    instances(service, datacenter) {
      const name = foldCase(service)
      const held = find('service', name, datacenter)
      if (!held) return remote.instances(service, datacenter)
      const listed = valueOf<readonly ServiceInstance[]>(held, parts, [])
      const mayHaveOwn =
        !held.entry.isShared && (listed !== pending || (isCutOff(held) && ownNode.sharedNames.isLocal(name)))
      const own = mayHaveOwn ? ownOf(held) : undefined
      if (!own) return queryOf(held, listed)
      const all = withOwnInstances(listed === pending ? [] : listed, own, name)
      // Without the other instances, "none is healthy" would be a guess.
      const isUsable = all.some((instance) => canTakeTraffic(instance, parts.settings().onlyPassing))
      return queryOf(held, listed !== pending || isUsable ? all : pending)
    },
    node(name, datacenter) {
      const held = find('node', foldCase(name), datacenter)
      if (!held) return remote.node(name, datacenter)
      const found = valueOf<NodeWithServices | undefined>(held, parts, undefined)
      if (found === pending && !isCutOff(held)) return queryOf(held, found)
      const own = ownOf(held)
      const node = own?.host.record
      if (node && foldCase(name) === foldCase(node.name) && (own.seesNode || (found && found !== pending))) {
        return queryOf(held, { node })
      }
      return queryOf(held, found === pending ? nodeOfInstance(held, parts, foldCase(name)) : found)
    },
    datacenters: (list) => remote.datacenters(list),
    declared: (declaration, name, scope) => remote.declared(declaration, name, scope),
    addressOwner: (address) => remote.addressOwner(address),
    watch: (topics, run) => watch(parts, topics, run),
  }
}

function valueOf<T>({ view, entry }: EntryRef, { clock, settings }: DirectoryParts, missing: T): T | Pending {
  if (view.statusOf(entry) !== 'usable') return pending
  const isList = entry.kind === 'services' || entry.kind === 'nodes'
  // A stale list cannot prove that a name does not exist.
  if (isList && !view.isConfirmed(entry)) return pending
  const ageMs = clock.nowMs() - (entry.contact as Contact).currentAtMs
  if (ageMs >= settings().maxStaleMs) return pending
  return isList ? missing : (entry.value as T)
}

/** The targets of SRV records must resolve as long as the records do. The newest entry with the node counts. */
function nodeOfInstance(
  { view }: EntryRef,
  parts: DirectoryParts,
  name: string,
): { readonly node: NodeRecord } | Pending {
  let newest: NodeRecord | undefined
  for (const entry of view.entries.values()) {
    // A peer's node has no name in our datacenter.
    if (entry.kind !== 'service' || entry.isShared) continue
    const instances = valueOf<readonly ServiceInstance[]>({ view, entry }, parts, [])
    const node = instances === pending ? undefined : nodesOf(instances).get(name)
    if (node && node.modifyIndex >= (newest?.modifyIndex ?? 0)) newest = node
  }
  return newest ? { node: newest } : pending
}

const nodesByList = new WeakMap<readonly ServiceInstance[], ReadonlyMap<string, NodeRecord>>()

/** By case-folded name. */
function nodesOf(instances: readonly ServiceInstance[]): ReadonlyMap<string, NodeRecord> {
  return nodesByList.getOrInsertComputed(
    instances,
    () => new Map(instances.map(({ node }) => [foldCase(node.name), node])),
  )
}

const isCutOff = ({ view, entry }: EntryRef): boolean => view.isCutOff(entry)

const queryOf = <T>({ entry }: EntryRef, value: T): Query<T> => ({
  key: entry.topic,
  topics: [entry.topic],
  run: () => ({ index: 1, value }),
})

/** The topics may belong to both directories, because an alias can lead from one to the other. */
function watch({ cache, remote, clock }: DirectoryParts, topics: readonly Topic[], run: () => void): Stop {
  let isWaiting = true
  const once = (): void => {
    if (!isWaiting) return
    stop()
    run()
  }
  const [own, others] = [topics.filter(isCacheTopic), topics.filter((topic) => !isCacheTopic(topic))]
  const stop = stopAll([
    () => (isWaiting = false),
    others.length > 0 ? remote.watch(others, once) : undefined,
    ...own.map((topic) => cache.entryAt(topic)?.watch(once)),
  ])
  // An entry may have been evicted while the same lookup added another.
  if (own.some((topic) => !cache.entryAt(topic))) clock.soon(once)
  return stop
}

const isCacheTopic = (topic: Topic): boolean => topic.startsWith('cache:')
