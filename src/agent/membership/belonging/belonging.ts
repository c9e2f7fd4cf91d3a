/** The one cluster that an agent belongs to. This collects the facts for `decide`, and carries out its decisions. */
import { isDeepStrictEqual } from 'node:util'
import type { Condition } from '../../../domain/condition.ts'
import { badRequest } from '../../../base/failure.ts'
import { Listeners } from '../../../base/listeners.ts'
import type { Logger } from '../../../base/logger.ts'
import { formatAddress } from '../../../base/address.ts'
import type { GossipPool, JoinRules, Meeting, PoolMember } from '../../../gossip/index.ts'
import type { ServerDirectory } from '../server-directory.ts'
import { publishTag, refuseMember, serverOf, shortId, usesTag, type ServerMember } from '../tags.ts'
import { decide, type Decision, type Situation } from './decide.ts'
import type { Home, HomeFile } from './home-file.ts'
import { hasAdopted, leading, sightingIn, type Sighting } from './sighting.ts'

type Pool = Pick<GossipPool, 'members' | 'self' | 'setTags' | 'sayFarewell' | 'expel'>

interface BelongingParts {
  readonly directory: Pick<ServerDirectory, 'alive' | 'byId' | 'changes' | 'reached'>
  /** Its gossip port and datacenter. Join addresses may lead to other datacenters, or to a WAN port. */
  readonly place: Parameters<typeof refuseMember>[1]
  readonly file: HomeFile
  readonly isServer: boolean
  readonly log: Logger
}

type Destination = Pick<Sighting, 'cluster' | 'addresses'>

/** After a crash, the saved time is up to this much too early, which widens what counts as a rebuild. */
const saveHeardEveryMs = 600_000

export const copyRefused = (address: string): string =>
  `this agent does not use the copy of its server at ${address}; start the original, or run "proconsul join" with the copy's address`

export class Belonging {
  /** Notified when another cluster shows itself to an agent without servers, which should then try its join addresses. */
  readonly cues = new Listeners()
  /** Notified when a client agent takes its first cluster. */
  readonly firstEntry = new Listeners()
  /** Notified when it leaves one for another. Whatever it has learned from the former must then be dropped. */
  readonly moves = new Listeners<[to: string, from: string]>()
  /** It has no join address except its own, so it takes the cluster of whoever calls. */
  isOpen: boolean
  /** An empty server must not found a cluster while a join address has shown one that it has not entered yet. */
  isUndecided = false
  /** Some attempt to join has found a cluster that this agent did not follow, but may follow later. */
  hasDeclined = false
  readonly #parts: BelongingParts
  #pool: Pool | undefined
  #stored: () => string | undefined = () => undefined
  /** An empty server keeps it only in memory, and only while that cluster has a live server. */
  #home: Home | undefined
  #heardAtMs: number
  #servers: readonly ServerMember[] = []
  #hasTried = false
  /** The last decision that an operator should hear of. */
  #objection: Decision | undefined
  #enrolment: (() => Destination) | undefined
  #adopters: readonly string[] = []

  constructor(parts: BelongingParts) {
    this.#parts = parts
    this.#home = parts.file.loaded
    this.#heardAtMs = this.#home?.heardAtMs ?? 0
    this.isOpen = parts.file.entries.length === 0
    parts.directory.changes.add(() => this.#readServers())
  }

  /** `stored` returns the ID in a server's state, which nothing here overrides. Call this before gossip starts. */
  useData(stored: () => string | undefined): void {
    this.#stored = stored
  }

  /** The returned function saves when a server last replied. */
  follow(pool: Pool): () => Promise<void> {
    this.#pool = pool
    return async () => {
      const { file } = this.#parts
      // Without `retry_join`, an agent that has left starts alone.
      const isAlone = file.entries.length === 0 && pool.self().status !== 'alive'
      if (this.#home)
        await file.save({ ...this.#home, heardAtMs: this.#heardAtMs, ...(isAlone && { servers: [] }) })
    }
  }

  /**
   * An enrolled host would lose its cache in a cluster that does not accept it. So it never follows what gossip shows, and belongs to
   * the cluster of its enrolment. Call this after `follow`.
   */
  enrol(enrolment: () => Destination): void {
    this.#enrolment = enrolment
    this.followEnrolment('has enrolled this host')
  }

  followEnrolment(why: string): void {
    const destination = this.#enrolment?.()
    this.#objection = undefined
    if (destination && destination.cluster !== this.clusterId) this.#enter(destination, why)
  }

  /** Which of the clusters that have accepted an enrolled host it should follow, now that its own has not answered. */
  weigh(offers: readonly Meeting[]): { readonly sighting: Sighting; readonly why: string } | undefined {
    const decision = decide({ ...this.#situation(true), isRepointed: false }, this.#sightingsIn(offers))
    this.#objection = decision.action === 'stay' && !this.hasServers ? decision : undefined
    return decision.action === 'follow' ? decision : undefined
  }

  /** The server ports of a cluster that has told gossip that it adopts this host's. An enrolled host asks there too. */
  get adopters(): readonly string[] {
    return this.hasServers ? [] : this.#adopters
  }

  get clusterId(): string | undefined {
    return this.#stored() ?? this.#home?.cluster
  }

  get hasData(): boolean {
    return this.#stored() !== undefined
  }

  get hasServers(): boolean {
    return this.hasData || (this.#home !== undefined && this.#servers.some(({ yields }) => !yields))
  }

  /** See `Home`. */
  get copy(): string | undefined {
    return this.#home?.copy
  }

  /** The servers to send requests to. */
  alive(): readonly ServerMember[] {
    return this.#servers
  }

  byId(id: string): ServerMember | undefined {
    return this.#servers.find((server) => server.id === id)
  }

  /** Why a member is not of this datacenter's LAN pool, whatever its cluster. */
  refuseOutsider(member: PoolMember): string | undefined {
    return refuseMember(member, this.#parts.place)
  }

  /** Call for each message from a server of this cluster. */
  noteReply(cluster: string): void {
    if (cluster !== this.#home?.cluster) return
    this.#heardAtMs = Date.now()
    if (this.#heardAtMs > this.#home.heardAtMs + saveHeardEveryMs)
      this.#change({ heardAtMs: this.#heardAtMs })
  }

  conditions(): readonly Condition[] {
    const [objection, copy] = [this.#objection, this.copy]
    if (copy && !this.hasServers) return [{ code: 'cluster-unreachable', message: copyRefused(copy) }]
    const message = objection && this.#describe(objection)
    return message ? [{ code: this.hasServers ? 'two-clusters' : 'cluster-unreachable', message }] : []
  }

  /** Sees the state of an agent that has called, or that gossip has asked. */
  meet(meeting: Meeting): void {
    if (this.#enrolment) return this.#noteAdopters(meeting)
    if (this.hasServers || (!this.#home && !this.isOpen) || (this.#home && this.#parts.isServer)) return
    const sightings = this.#sightingsIn([meeting]).map((each) => ({ ...each, isNamed: !this.#home }))
    const decision = decide(this.#situation(false), sightings)
    // What the join addresses lead to says more.
    if (decision.action === 'follow' || !this.#objection) this.#carryOut(decision)
  }

  /** For one attempt with the join addresses. */
  joinRules(): JoinRules {
    const { file, directory } = this.#parts
    if (this.#enrolment) return { also: this.hasServers ? [] : this.#enrolment().addresses, judge: () => {} }
    // Gossip tries its saved members during the first attempt.
    const asksOwn = this.#hasTried && !this.hasServers && !this.#isRepointed
    this.#hasTried = true
    const noteUndecided = (answers: readonly Meeting[]): void => {
      this.isUndecided = this.clusterId === undefined && this.#sightingsIn(answers).length > 0
    }
    return {
      // An outdated join address must not hide our servers.
      also: asksOwn ? (this.#home?.servers ?? this.#founders()) : [],
      see: (answer) => {
        if (!this.isUndecided) noteUndecided([answer])
      },
      judge: (answers, hasOthers) => {
        this.isOpen = !hasOthers
        // Gossip may never list a server of the cluster that it has entered: a wiped server can find only its former self.
        if (this.#home && this.#parts.isServer && !this.hasServers) this.#release()
        // An agent without `retry_join` has its servers' last addresses instead.
        const isNamed = ({ isNamed: isListed, servers }: Sighting): boolean =>
          isListed ||
          file.entries.length === 0 ||
          (this.#awaitsFounding && servers.some(({ id }) => directory.byId(id)))
        const sightings = this.#sightingsIn(answers).map((each) => ({ ...each, isNamed: isNamed(each) }))
        for (const each of sightings) if (each.isNamed) directory.reached.notify(each.servers)
        // The join addresses may no longer lead to what this agent has objected to.
        if (this.#objection?.action !== 'stay' || this.#objection.sighting.isNamed)
          this.#objection = undefined
        const mayChange = !this.hasData && !(this.#home && this.#parts.isServer)
        if (mayChange) this.#carryOut(decide(this.#situation(asksOwn), sightings))
        this.hasDeclined ||= mayChange && sightings.some(({ cluster }) => cluster !== this.clusterId)
        noteUndecided(answers)
      },
    }
  }

  /** For an operator's `join`. Only with `move` does the agent leave servers that are running. */
  commandRules(move: boolean): JoinRules {
    if (this.#enrolment && move)
      throw badRequest(
        'this host is enrolled; to move it, restart it with an invitation of the other cluster',
      )
    const judge = (answers: readonly Meeting[]): void => {
      const sighting = leading(this.#sightingsIn(answers))
      if (!sighting || this.hasData || this.#enrolment || (this.hasServers && !move)) return
      if (sighting.cluster === this.clusterId) this.#change({ copy: undefined })
      else this.#enter(sighting, 'was named in a join command')
    }
    return { judge }
  }

  #noteAdopters(meeting: Meeting): void {
    const sighting = this.#sightingsIn([meeting]).find((each) => hasAdopted(each, this.clusterId ?? ''))
    if (sighting) this.#adopters = sighting.servers.map(({ address }) => address)
  }

  #sightingsIn(meetings: readonly Meeting[]): Sighting[] {
    const isInside = (member: PoolMember): boolean => this.refuseOutsider(member) === undefined
    return meetings.flatMap((each) => sightingIn({ ...each, members: each.members.filter(isInside) }) ?? [])
  }

  get #awaitsFounding(): boolean {
    return !this.#home && !this.#parts.isServer
  }

  /** The servers that a new client agent has met before they had a cluster. Its join addresses may be clients like itself. */
  #founders(): string[] {
    const isFounder = ({ status, tags }: PoolMember): boolean =>
      status !== 'left' && this.#parts.directory.byId(tags['id'] ?? '') !== undefined
    return this.#awaitsFounding && this.#pool ? this.#pool.members().filter(isFounder).map(formatAddress) : []
  }

  get #isRepointed(): boolean {
    const [before, now] = [this.#home?.entries, this.#parts.file.entries]
    return before !== undefined && now.length > 0 && !now.some((entry) => before.includes(entry))
  }

  #situation(hasAskedOwn: boolean): Situation {
    const silentMs = Date.now() - this.#heardAtMs
    return {
      home: this.#home,
      hasServers: this.hasServers,
      silentMs,
      isRepointed: this.#isRepointed,
      hasAskedOwn,
    }
  }

  #carryOut(decision: Decision): void {
    if (decision.action === 'none') return
    if (decision.action === 'follow') return this.#enter(decision.sighting, decision.why)
    if (decision.action === 'confirm') {
      this.#objection = undefined
      return this.#change({
        entries: this.#parts.file.entries,
        ...(this.#isRepointed && { copy: undefined }),
      })
    }
    this.#objection = decision
  }

  #describe(objection: Decision): string | undefined {
    const own = shortId(this.clusterId ?? '')
    const choose = 'correct retry_join, or run "proconsul join" with the address of a server of the right one'
    if (objection.action !== 'stay')
      return this.hasServers ? undefined : `the join addresses lead to several clusters; ${choose}`
    const { sighting, why } = objection
    const other = `cluster ${shortId(sighting.cluster)} at ${sighting.addresses[0]}`
    if (!this.hasServers)
      return (
        `no server of cluster ${own} answers; this agent does not follow ${other}, which ${why}; ` +
        `if it replaces yours, run "proconsul operator adopt ${own}" there`
      )
    if (!sighting.isNamed || this.#parts.file.entries.length === 0) return undefined
    return (
      `retry_join leads to ${other}, but this agent belongs to cluster ${own}; ` +
      `correct retry_join, or run "proconsul join -move ${sighting.addresses[0]}"`
    )
  }

  #enter({ cluster, addresses }: Destination, why: string): void {
    const { file, log, isServer } = this.#parts
    const [pool, former, isAlive] = [this.#pool as Pool, this.#home?.cluster, this.hasServers]
    if (isAlive) pool.sayFarewell()
    this.#heardAtMs = Date.now()
    this.#objection = undefined
    this.#servers = []
    this.#adopters = []
    this.#home = { cluster, former, servers: addresses, heardAtMs: this.#heardAtMs, entries: file.entries }
    void file.save(this.#home)
    // Consul's agents would use both clusters. But after a rebuild, only we can lead them to the new servers.
    if (former) pool.expel(isAlive ? 'all' : 'refused')
    if (isServer) return
    publishTag(pool, usesTag, shortId(cluster))
    if (!former) return this.firstEntry.notify()
    log.warn(
      `this agent has moved to a cluster that ${why}; it has dropped its members, events and cached data`,
      {
        before: shortId(former),
        now: shortId(cluster),
      },
    )
    this.moves.notify(cluster, former)
  }

  #readServers(): void {
    const { directory, isServer } = this.#parts
    const [id, hadServers, wasServed] = [this.clusterId, this.#servers.length > 0, this.hasServers]
    this.#servers = directory.alive().filter(({ cluster }) => cluster === (id ?? ''))
    if (this.hasServers !== wasServed) this.#objection = undefined
    if (!this.#home || !this.#pool) return
    if (this.#servers.length > 0 && id === this.#home.cluster) {
      const isOurs = (member: PoolMember): boolean =>
        member.status !== 'left' && serverOf(member)?.cluster === id
      const servers = this.#pool.members().filter(isOurs).map(formatAddress).toSorted()
      const copy = this.#servers.find(({ beside }) => beside?.cluster === id)?.beside?.address
      // A server that has just restarted does not know of its copy yet.
      return this.#change({ servers, ...(copy && { copy }) })
    }
    if (!hadServers) return
    if (!isServer) return this.#change({ heardAtMs: this.#heardAtMs })
    this.#release()
  }

  /** The cluster that this empty server was waiting for is lost, and it may now help to found another. */
  #release(): void {
    this.#home = undefined
    this.#pool?.expel('refused')
  }

  #change(news: Partial<Home>): void {
    const home = { ...(this.#home as Home), ...news }
    if (!isDeepStrictEqual(home, this.#home)) void this.#parts.file.save((this.#home = home))
  }
}
