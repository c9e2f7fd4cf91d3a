/** Collects the facts for `chooseCluster`, and keeps its result. */
import type { Condition } from '../../../base/condition.ts'
import { Listeners } from '../../../base/listeners.ts'
import type { PoolMember } from '../../../gossip/index.ts'
import type { ServerDirectory } from '../../membership/server-directory.ts'
import { clusterTag, serverOf, type ServerMember } from '../../membership/tags.ts'
import { chooseCluster, copyKey, isProvisional, overridesBan, type Facts } from './choose.ts'

export interface SavedChoice {
  readonly cluster: string | undefined
  /** A digest of the join settings; empty while they lead only to another cluster. */
  readonly joining: string
  readonly excluded: Facts['bans']
}

const bansMax = 64

export type Directory = Pick<ServerDirectory, 'all' | 'alive' | 'changes' | 'reached'>

export class ClusterChoice {
  readonly changes = new Listeners()
  readonly #directory: Directory
  readonly #joining: string
  readonly #facts: { -readonly [Name in keyof Facts]: Facts[Name] }
  /** One server for each answer to the running join attempt. */
  #answers: ServerMember[] = []
  /** The server whose cluster stands in for a saved one. */
  #former: ServerMember | undefined
  #servers: readonly ServerMember[] = []

  constructor(directory: Directory, joining: string, file: SavedChoice | undefined) {
    const isReconfigured = file?.joining !== joining
    const known = { saved: file?.cluster, current: file?.cluster, bans: isReconfigured ? [] : file.excluded }
    this.#directory = directory
    this.#joining = joining
    this.#facts = { ...known, joined: [], isReconfigured, isFirstAttempt: true, hasWaited: false }
    directory.changes.add(() => this.#update())
    directory.reached.add((servers) => this.#noteConfiguredJoin(servers))
  }

  get clusterId(): string | undefined {
    return this.#facts.current
  }

  get toSave(): SavedChoice | undefined {
    const { saved, bans, isFirstAttempt } = this.#facts
    if (isFirstAttempt || saved === undefined) return undefined
    return { cluster: saved, joining: this.#isMovePending ? '' : this.#joining, excluded: bans }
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

  /** Also after a provisional move, because the saved cluster may return without knowing this agent. */
  get seeksServers(): boolean {
    return !this.hasServers || isProvisional(this.#facts)
  }

  /** After a provisional move, the servers of the saved cluster that are back. */
  returned(): readonly ServerMember[] {
    const facts = this.#facts
    return isProvisional(facts) ? this.#allowed().filter(({ cluster }) => cluster === facts.saved) : []
  }

  noteLeader(cluster: string | undefined): void {
    if (cluster && cluster === this.#facts.saved) this.#update({ current: cluster })
  }

  mayBan(key: string): boolean {
    const { saved, current, bans, isFirstAttempt, isReconfigured } = this.#facts
    const knowsOwn = saved !== undefined && (!isFirstAttempt || (current === saved && !isReconfigured))
    return knowsOwn && key !== saved && !bans.includes(key)
  }

  /** `key` is a cluster's ID, or a `copyKey`. */
  ban(key: string): void {
    if (this.mayBan(key)) this.#update({ bans: [...this.#facts.bans, key].slice(-bansMax) })
  }

  /** Gossip has one member of each name, so a copy or a namesake that it admitted would hide our server. */
  refuse(member: PoolMember): string | undefined {
    const server = serverOf(member)
    if (!server) return undefined
    const { bans, current } = this.#facts
    const isBanned = bans.includes(server.cluster) && !overridesBan(this.#facts, server.cluster, [server])
    const holder = [...this.#directory.all()].find(({ node }) => node === server.node)
    const isNamesake = holder?.cluster === current && holder?.address !== server.address
    if (!bans.includes(copyKey(server)) && !(isBanned && isNamesake)) return undefined
    return `Member '${member.name}' is a copy or namesake of this agent's server; ${guide}`
  }

  /** Whether to join a pool with these members although ours has the servers of another cluster. */
  needs(members: readonly PoolMember[]): boolean {
    const { saved, current, joined, isReconfigured } = this.#facts
    // Changed join settings must not merge the pool of the saved cluster with another.
    const wanted = current === saved ? [saved] : [current, joined[0], !isReconfigured && saved]
    return !this.hasServers || members.some(({ tags }) => wanted.includes(tags[clusterTag] ?? ''))
  }

  stopWaiting(): void {
    this.#update({ hasWaited: true })
  }

  /** Call when an attempt to join has ended. */
  settle(): void {
    this.#keepCurrent()
    this.#update({ isFirstAttempt: false, joined: clustersOf(this.#answers.splice(0)) })
  }

  /** Release 0.6.0 saves no cluster, only its gossip members. Their cluster counts as saved, unless a join address has answered first. */
  noteFormerPool([server]: readonly ServerMember[]): void {
    const { saved, joined, isFirstAttempt } = this.#facts
    if (!server || server.yields || saved !== undefined || joined.length > 0 || !isFirstAttempt) return
    this.#adopt(server.cluster)
    this.#former = server
    this.#update()
  }

  /** Call before a saved member's answer to a configured join. If the former pool had two clusters, the join address decides. */
  noteJoinInFormerPool([server]: readonly ServerMember[]): void {
    const former = this.#former
    if (!former || !server || server.yields || server.cluster === former.cluster) return
    const mayBeWiped = server.expect === 1 && former.expect !== 1
    if (mayBeWiped || !this.#facts.isFirstAttempt) return
    this.#former = undefined
    this.#update({ saved: undefined, bans: [], isReconfigured: true })
  }

  /** An operator's `join`. While our cluster runs, an address outside its pool is a mistake, which gossip refuses. */
  noteManualJoin(servers: readonly ServerMember[]): void {
    const cluster = servers[0]?.cluster
    const isInPool = this.#directory.alive().some((server) => server.cluster === cluster)
    if (!cluster || (this.hasServers && !isInPool) || servers.some(({ yields }) => yields)) return
    this.#adopt(cluster)
    const lifted = new Set(servers.map(copyKey))
    this.#update({ bans: this.#facts.bans.filter((ban) => !lifted.has(ban)) })
  }

  conditions(): readonly Condition[] {
    if (this.#facts.isFirstAttempt) return []
    if (this.hasServers) return this.#isMovePending ? [{ code: 'two-clusters', message: movePending }] : []
    return this.#facts.bans.length > 0 ? [{ code: 'cluster-unreachable', message: stranded }] : []
  }

  get #isMovePending(): boolean {
    return this.#facts.isReconfigured && this.#facts.joined.length > 0
  }

  #noteConfiguredJoin([server]: readonly ServerMember[]): void {
    if (!server || server.yields) return
    this.#answers.push(server)
    if (server.cluster === this.#facts.saved) this.#facts.isReconfigured = false
    this.#update({ joined: clustersOf(this.#answers) })
  }

  #adopt(cluster: string): void {
    const facts = this.#facts
    facts.bans = facts.bans.filter((ban) => ban !== cluster)
    facts.joined = facts.joined.filter((each) => each === cluster)
    facts.saved = facts.current = cluster
    facts.isReconfigured = false
    this.#former = undefined
  }

  /**
   * After a power cut, a wiped first server may boot before the real cluster, and every join address leads to it.
   * It would keep all clients. So a move to a banned cluster is saved only if the operator has changed the join settings.
   */
  #keepCurrent(): void {
    const { current, saved, isReconfigured } = this.#facts
    if (current && current !== saved && (isReconfigured || !isProvisional(this.#facts))) this.#adopt(current)
  }

  #allowed(): readonly ServerMember[] {
    return this.#directory.alive().filter((server) => !this.#facts.bans.includes(copyKey(server)))
  }

  #update(news: Partial<Facts> = {}): void {
    const facts = Object.assign(this.#facts, news)
    const alive = this.#directory.alive()
    const own = alive.filter(({ cluster }) => cluster === facts.saved)
    // Our servers may report a wiped member just before it yields. It is no neighbour, and a ban would strand
    // this agent if the other servers are wiped next.
    const wiped = alive.filter(({ cluster, yields }) => yields && cluster !== facts.current)
    const exempt = new Set(wiped.map(({ cluster }) => cluster))
    facts.bans = own.some(({ yields }) => yields) ? [] : facts.bans.filter((ban) => !exempt.has(ban))
    const open = this.#allowed().filter(({ yields }) => !yields)
    const chosen = chooseCluster(facts, open)
    facts.current = chosen ?? facts.current
    if (!facts.isFirstAttempt) this.#keepCurrent()
    // A server without a cluster forwards requests to any other server.
    const isMixed = alive.some(({ cluster }) => cluster !== '' && cluster !== chosen)
    const usable = open.filter(({ cluster }) => (cluster === '' ? !isMixed : cluster === chosen))
    // The error of a yielding server explains what to do.
    this.#servers = usable.length > 0 ? usable : alive.filter(({ yields }) => yields)
    this.changes.notify()
  }
}

/** A server that bootstraps alone ranks last, because it may be a wiped first server. */
const clustersOf = (answers: readonly ServerMember[]): readonly string[] =>
  answers.toSorted((a, b) => Number(a.expect === 1) - Number(b.expect === 1)).map(({ cluster }) => cluster)

const guide = 'see docs/reference/recovery.md'
const movePending = `retry_join leads to another cluster, to which this agent moves when its servers stop; ${guide}`
const stranded =
  'the servers of this agent are gone, and it avoids others that ran beside them; start its servers, or ' +
  'correct retry_join or delete serf/cluster.json in the data directory, and restart this agent'
