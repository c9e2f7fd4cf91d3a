/** Decides which cluster a client agent uses, because a gossip pool can contain the servers of several. See src/agent/DESIGN.md. */
import type { Condition } from '../../../base/condition.ts'
import { Listeners } from '../../../base/listeners.ts'
import type { PoolMember } from '../../../gossip/index.ts'
import type { ServerDirectory } from '../../membership/server-directory.ts'
import { clusterTag, serverOf, type ServerMember } from '../../membership/tags.ts'

/** What the agent keeps across restarts. */
export interface SavedChoice {
  readonly cluster: string | undefined
  /** A digest of the join settings. */
  readonly joining: string
  /** What it has seen beside its own cluster: the IDs of other clusters, and the `copyKey` of copied servers. */
  readonly excluded: readonly string[]
}

export const copyKey = ({ id, address }: Pick<ServerMember, 'id' | 'address'>): string => `${id} ${address}`

const excludedMax = 64

type Directory = Pick<ServerDirectory, 'alive' | 'changes' | 'reached'>

export class ClusterChoice {
  readonly changes = new Listeners()
  readonly #directory: Directory
  readonly #joining: string
  #savedId: string | undefined
  /** The server whose cluster stands in for a saved one. */
  #former: ServerMember | undefined
  #id: string | undefined
  #excluded: readonly string[]
  #servers: readonly ServerMember[] = []
  /** The cluster behind the join address that answered last. */
  #joined: string | undefined
  /** The choice rests on a join address whose server bootstraps alone. */
  #hasJoinedFounder = false
  /** The cluster to take as soon as gossip has its servers, even if ours still runs. */
  #requested: string | undefined
  /**
   * During the first attempt to join, gossip may have met only strangers.
   * - `saved`: the agent uses no cluster but the saved one, or that of a join address.
   * - `waiting`: it has no saved cluster for these join settings, and uses none.
   * - `guessing`: it has waited long enough and uses any, but a join address still overrules that.
   */
  #phase: 'saved' | 'waiting' | 'guessing' | 'settled'

  constructor(directory: Directory, joining: string, saved: SavedChoice | undefined) {
    const isValid = saved?.cluster !== undefined && saved.joining === joining
    this.#directory = directory
    this.#joining = joining
    this.#id = this.#savedId = saved?.cluster
    this.#excluded = isValid ? saved.excluded : []
    this.#phase = isValid ? 'saved' : 'waiting'
    directory.changes.add(() => this.#update())
    directory.reached.add((servers) => this.#noteConfiguredJoin(servers))
  }

  get clusterId(): string | undefined {
    return this.#id
  }

  /** Undefined while the choice is provisional. */
  get toSave(): SavedChoice | undefined {
    if (this.#isProvisional || this.#id === undefined) return undefined
    return { cluster: this.#id, joining: this.#joining, excluded: this.#excluded }
  }

  /** The servers to send requests to. */
  alive(): readonly ServerMember[] {
    return this.#servers
  }

  byId(id: string): ServerMember | undefined {
    return this.#servers.find((server) => server.id === id)
  }

  get hasServers(): boolean {
    return this.#servers.some(({ yields }) => !yields)
  }

  excludes(key: string): boolean {
    return this.#excluded.includes(key)
  }

  exclude(key: string): void {
    if (key === this.#id || this.excludes(key)) return
    this.#excluded = [...this.#excluded, key].slice(-excludedMax)
    this.#update()
  }

  /** Gossip has one member of each name, so a copy that it admitted would hide the original. */
  refuseCopy(member: PoolMember): string | undefined {
    const server = serverOf(member)
    if (!server || !this.excludes(copyKey(server))) return undefined
    return `Member '${member.name}' is a copy of this agent's server; to use it, run proconsul join ${member.host}`
  }

  /** Whether to join a pool with these members although ours has the servers of another cluster. */
  needs(members: readonly PoolMember[]): boolean {
    // Changed join settings must not merge the pool of the saved cluster with another.
    const isAtHome = this.#id !== undefined && this.#id === this.#savedId
    const wanted = isAtHome ? this.#id : (this.#requested ?? this.#id)
    return (
      !this.hasServers || (wanted !== undefined && members.some(({ tags }) => tags[clusterTag] === wanted))
    )
  }

  stopWaiting(): void {
    if (this.#phase === 'waiting') this.#phase = 'guessing'
    this.#update()
  }

  /** Call when the first attempt to join has ended. */
  settle(): void {
    this.#phase = 'settled'
    this.#requested = undefined
    this.#update()
  }

  /** Release 0.6.0 saves no cluster, only its gossip members. Their cluster counts as saved, unless a join address has answered first. */
  noteFormerPool([server]: readonly ServerMember[]): void {
    if (!server || server.yields || this.#savedId !== undefined || !this.#isProvisional) return
    this.#former = server
    this.#id = this.#savedId = server.cluster
    this.#phase = 'saved'
    this.#update()
  }

  /** Call before a saved member's answer to a configured join. If the former pool had two clusters, the join address decides. */
  noteJoinInFormerPool([server]: readonly ServerMember[]): void {
    const former = this.#former
    if (!former || !server || server.yields || server.cluster === former.cluster) return
    const mayBeWiped = server.expect === 1 && former.expect !== 1
    if (mayBeWiped || this.#phase === 'settled') return
    this.#former = this.#savedId = undefined
    this.#phase = 'guessing'
  }

  /** An operator's `join`. While our cluster runs, an address outside its pool is a mistake, which gossip refuses. */
  noteManualJoin(servers: readonly ServerMember[]): void {
    const cluster = servers[0]?.cluster
    const isInPool = this.#directory.alive().some((server) => server.cluster === cluster)
    if (cluster === undefined || (this.hasServers && !isInPool)) return
    // The request would stay open, and move the agent when that server stops yielding.
    if (servers.some(({ yields }) => yields)) return
    const released = [cluster, ...servers.map(copyKey)]
    this.#excluded = this.#excluded.filter((key) => !released.includes(key))
    this.#requested = cluster
    this.#update()
  }

  conditions(): readonly Condition[] {
    if (this.hasServers) return []
    const others = this.#directory.alive().filter(({ cluster }) => this.excludes(cluster))
    const copies = this.#excluded.flatMap((key) => key.split(' ').slice(1))
    const addresses = [...others.map(({ address }) => address), ...copies]
    if (addresses.length === 0) return []
    const message =
      `the servers of this agent are gone, and it does not use ${addresses.toSorted().join(', ')}, which ran beside ` +
      "them with other data; start its servers, or move it with 'proconsul join HOST'"
    return [{ code: 'cluster-unreachable', message }]
  }

  get #isProvisional(): boolean {
    return this.#phase === 'waiting' || this.#phase === 'guessing'
  }

  /** If the join addresses disagree, the saved cluster wins. Otherwise the first answer does, unless it may come from a wiped first server. */
  #noteConfiguredJoin([server]: readonly ServerMember[]): void {
    if (!server || server.yields) return
    const isSaved = this.#phase !== 'settled' && server.cluster === this.#savedId
    const isBetter = this.#phase !== 'settled' && this.#hasJoinedFounder && server.expect !== 1
    this.#joined = server.cluster
    if (this.#isProvisional || isSaved || isBetter) {
      this.#hasJoinedFounder = server.expect === 1 && !isSaved
      this.#excluded = this.#excluded.filter((key) => key !== server.cluster)
      this.#requested = server.cluster
      this.#phase = 'saved'
    }
    this.#update()
  }

  #update(): void {
    const alive = this.#directory.alive()
    if (alive.some(({ cluster, yields }) => yields && cluster === this.#id)) this.#excluded = []
    const allowed = alive.filter(
      (server) => !this.excludes(server.cluster) && !this.excludes(copyKey(server)),
    )
    const open = allowed.filter(({ yields }) => !yields)
    const chosen = this.#choose(open.flatMap(({ cluster }) => cluster || []))
    if (chosen === this.#requested) this.#requested = undefined
    this.#id = chosen ?? this.#id
    // A server without a cluster forwards requests to any other server.
    const isMixed = alive.some(({ cluster }) => cluster !== '' && cluster !== chosen)
    const usable = open.filter(({ cluster }) => (cluster === '' ? !isMixed : cluster === chosen))
    // The error of a yielding server explains what to do.
    this.#servers = usable.length > 0 ? usable : allowed.filter(({ yields }) => yields)
    this.changes.notify()
  }

  #choose(clusters: readonly string[]): string | undefined {
    const waits = this.#phase === 'waiting'
    const preferred = waits ? [this.#requested] : [this.#requested, this.#id, this.#joined]
    const found = preferred.find((id) => id !== undefined && clusters.includes(id))
    return found ?? (waits || this.#phase === 'saved' ? undefined : clusters[0])
  }
}
