/**
 * A client agent stores no state: it forwards every request to a server. It keeps using one server, and switches when that server is lost,
 * silent or cut off, and periodically, so that servers share the load. While it writes often, writes go directly to the leader.
 */
import type { Clock } from '../../base/clock.ts'
import { failure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import type { Meter, Metrics } from '../../base/metrics.ts'
import type { Random } from '../../base/random.ts'
import { Attempts, ForwardingHealth, LinkLost, type AgentLink } from '../link/index.ts'
import { LostServers } from '../membership/lost-servers.ts'
import {
  type ApiReply,
  canTryAnotherServer,
  isInDoubt,
  isLagging,
  replyOf,
  wasWithLeader,
} from '../../ports/request.ts'
import { forCluster, needsLeader, type ClassifiedHandler, type ClassifiedRequest } from '../../ports/route.ts'
import type { ServerMember } from '../membership/tags.ts'
import { TokenBucket, type Rate } from '../token-bucket.ts'
import type { ClusterChoice } from './cluster/choice.ts'
import { LeaderProbes } from './leader-probes.ts'
import { ServerMonitor } from './server-monitor.ts'
import type { Commit } from '../../ports/stamp.ts'
import { isBlocking, isLongRunning, waitMsOf, withWait } from '../../ports/blocking-query.ts'

interface ForwarderParts {
  readonly link: AgentLink
  readonly servers: Pick<ClusterChoice, 'alive' | 'byId' | 'clusterId'>
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
  readonly metrics: Metrics
  /** The other datacenter that a request is for; undefined for our own. */
  readonly elsewhere: (request: ClassifiedRequest) => string | undefined
}

interface ForwarderSettings {
  /** How long a request looks for a server before it fails (`rpc_hold_timeout`). */
  readonly holdMs: number
  /** How long to keep using a server, plus up to half as long again. */
  readonly rebalanceMs: number
  /** The current rate limit of this agent (`rpc_rate`, `rpc_max_burst`). */
  readonly rate: () => Rate
  /** How long a server may take to respond, unless the request is a blocking query (`rpc_client_timeout`). */
  readonly answerMs: number
  readonly raftMultiplier: number
  readonly defaultWaitMs: number
}

const searchAgainMs = 50
/** How long to avoid a lost or lagging server. Gossip detects a failure faster than this. */
const avoidMs = 15_000

/**
 * How long to remember the leader after a write. This is shorter than the interval of agents' periodic reports, because a connection from
 * every agent to the leader would cost more than it saves.
 */
const leaderMs = 10_000
/** So many writes in a row are worth that connection. One sync has fewer, and thousands of agents may sync at once. */
const frequentWritesMin = 32
/** How long a request waits before its server is probed. Grows with `raft_multiplier`. */
const patienceMs = 300
/** A server is silent if nothing arrives for this long after a probe. Grows with `raft_multiplier`. */
const silentMs = 500

/** The keepalive closes a connection that is stalled from the start within this time. */
const stalledMs = 15_000

/** The state of one request that looks for a server. */
interface Search {
  readonly request: ClassifiedRequest
  readonly attempts: Attempts
  /** Servers that the request has left on suspicion. It leaves each only once. */
  left?: readonly ServerMember[]
  /** Servers that did not respond. */
  readonly lost: Set<string>
  readonly beganAtMs: number
  untilMs: number
  /** A connection broke while its server had the request. */
  wasInterrupted?: true
}

export class Forwarder {
  readonly #parts: ForwarderParts
  readonly #settings: ForwarderSettings
  readonly #bucket: TokenBucket
  readonly #exceeded: Meter
  #server: ServerMember | undefined
  /** The server that responded last. Only its loss is logged, not that of each server tried after it. */
  #proven: ServerMember | undefined
  #chooseAgainAtMs = 0
  #leader: { readonly id: string; readonly untilMs: number; readonly writes: number } | undefined
  readonly #lost: LostServers
  /** Those whose connection has broken lately. */
  readonly #broken: LostServers
  readonly #probes: LeaderProbes
  readonly #monitor: ServerMonitor
  /** From the latest reply. */
  #commit: Commit | undefined
  readonly health: ForwardingHealth

  constructor(parts: ForwarderParts, settings: ForwarderSettings) {
    this.#parts = parts
    this.#settings = settings
    this.#bucket = new TokenBucket(parts.clock, settings.rate)
    this.#lost = new LostServers(parts.clock, avoidMs)
    this.#broken = new LostServers(parts.clock, stalledMs)
    parts.link.onLost((address) => {
      // Also applies between requests: the next one would otherwise wait for an address that may no longer respond.
      this.#lost.add(address)
      this.#broken.add(address)
    })
    this.#exceeded = parts.metrics.meter('client.rpc.exceeded')
    this.health = new ForwardingHealth(parts.clock)
    this.#probes = new LeaderProbes(parts, silentMs * settings.raftMultiplier)
    this.#monitor = new ServerMonitor(
      {
        ...parts,
        probes: this.#probes,
        alternativesTo: (server) => this.#alternativesTo(server),
        onMove: (from, to) => this.#move(from, to),
        onNoLeader: () => this.health.reset(),
      },
      patienceMs * settings.raftMultiplier,
    )
  }

  readonly handle: ClassifiedHandler = async (request) => {
    if (!this.#bucket.take()) {
      this.#exceeded.add(1)
      return replyOf(failure('limits.rpc-rate', { perSecond: this.#settings.rate().perSecond }))
    }
    const { clock } = this.#parts
    // Requests for the leader's address report the current state without waiting; test kits start by polling them.
    const holdMs = request.route.failsFast ? 0 : this.#settings.holdMs
    // For another datacenter, the server that routes the write stamps it.
    const attempts = new Attempts(request, this.#isForOurLeader(request) ? this.#commit : undefined)
    const beganAtMs = clock.nowMs()
    const search: Search = { request, attempts, lost: new Set(), beganAtMs, untilMs: beganAtMs + holdMs }
    for (;;) {
      const server = this.#leaderFor(request, search.lost) ?? this.#choose(search.lost)
      const reply = server ? await this.#ask(server, search) : await this.#pause(search)
      if (reply && !this.#canTryAnotherServer(request, reply)) return attempts.conclude(reply)
      if (clock.nowMs() < search.untilMs && !request.cancellation.cancelled) continue
      const last = reply && holdMs > 0 ? await this.#lastAttempt(search) : undefined
      return attempts.conclude(last ?? reply ?? replyOf(failure('agent.no-servers')))
    }
  }

  /** A request that could not leave a cut-off server has used up its time there, while the others may have a leader. */
  async #lastAttempt(search: Search): Promise<ApiReply | undefined> {
    if (search.request.cancellation.cancelled) return undefined
    const servers = this.#servers().filter(({ id }) => !search.lost.has(id))
    const server = await this.#probes.firstWithLeader(servers)
    return server && this.#ask(server, search)
  }

  /** All known servers were tried. Waits a moment, then starts again with the servers that gossip knows. */
  async #pause({ lost }: Search): Promise<undefined> {
    lost.clear()
    await new Promise<void>((resolve) => this.#parts.clock.after(searchAgainMs, resolve))
  }

  /** The reply, or undefined if the server was lost or left, and the request can go to another. */
  async #ask(server: ServerMember, search: Search): Promise<ApiReply | undefined> {
    const { clock } = this.#parts
    const { request, attempts } = search
    const askedAtMs = clock.nowMs()
    try {
      const reply = await attempts.send(
        (attempt) => this.#send(server, this.#resumed(attempt, search)),
        (leave) => this.#watch(server, request, () => this.#mayLeave(server, search, askedAtMs) && leave()),
      )
      if (!reply) {
        search.left = [...(search.left ?? []), server]
        // The agent may have moved to a server that this request has tried before.
        search.lost.clear()
        search.lost.add(server.id)
        search.untilMs += clock.nowMs() - askedAtMs + searchAgainMs
      } else if (this.#canTryAnotherServer(request, reply)) {
        if (wasWithLeader(reply)) search.untilMs += clock.nowMs() - askedAtMs
        this.#leave(server, search, 'server without a leader')
      } else if (isInDoubt(reply)) this.#noteFailure(server, request, askedAtMs)
      return reply
    } catch (error) {
      if (!(error instanceof LinkLost)) return replyOf(error)
      this.#leave(server, search, 'server lost')
      if (!error.unsent) this.#noteFailure(server, request, askedAtMs)
      if (!attempts.survives(error)) return replyOf(error)
      if (request.stream?.isSpent) return replyOf(failure('raft.not-leader'))
      const tookMs = clock.nowMs() - askedAtMs
      // If large packets to this host are lost, the reply stalls every connection, and the request would fail over forever.
      if (!error.unsent && this.#brokeBefore(server, search) && tookMs < stalledMs) return replyOf(error)
      if (!error.unsent) search.wasInterrupted = true
      // The time that the server had the request does not count as looking for a server.
      if (error.reached) search.untilMs += tookMs
      return undefined
    }
  }

  /** A blocking query that has just moved stays, because its reply may be what stalls each connection. Only a break shows that. */
  #mayLeave(server: ServerMember, { request, left, wasInterrupted }: Search, askedAtMs: number): boolean {
    if (left?.some(({ id }) => id === server.id)) return false
    if (!(left || wasInterrupted) || !isBlocking(request)) return true
    return this.#parts.clock.nowMs() - askedAtMs >= stalledMs
  }

  /** Whether an earlier connection of this request has broken, if only after the request had left it. */
  #brokeBefore(server: ServerMember, { left = [], wasInterrupted }: Search): boolean {
    return (
      wasInterrupted ?? left.some(({ address }) => address !== server.address && this.#broken.has(address))
    )
  }

  /** Callers of a blocking query time out soon after its `wait`, so the wait must not start again on the next server. */
  #resumed(request: ClassifiedRequest, { left, wasInterrupted, beganAtMs }: Search): ClassifiedRequest {
    if (!(left || wasInterrupted) || !isBlocking(request)) return request
    const waitMs = waitMsOf(request) ?? this.#settings.defaultWaitMs
    return withWait(request, beganAtMs + waitMs - this.#parts.clock.nowMs())
  }

  async #send(server: ServerMember, request: ClassifiedRequest): Promise<ApiReply> {
    const { clock, link } = this.#parts
    const sentAtMs = clock.nowMs()
    const { answerMs } = this.#settings
    let isLate = false
    // The cancellation belongs to this attempt alone.
    const giveUp = (): void => {
      isLate = true
      request.cancellation.cancel()
    }
    const stopTimer = isLongRunning(request) ? undefined : clock.after(answerMs, giveUp)
    let reply: ApiReply
    try {
      reply = await link.request(server.address, this.#addressed(request, server))
    } finally {
      stopTimer?.()
    }
    if (isLate) return replyOf(failure('link.timeout', { seconds: answerMs / 1_000 }))
    if (request.cancellation.cancelled || this.#canTryAnotherServer(request, reply)) return reply
    // Errors may come from this agent.
    if (reply.status === 200 || reply.commit) {
      this.#commit = reply.commit
      this.#probes.noteReply(server, clock.nowMs() - sentAtMs)
    }
    // Only replies from the leader have an applied index.
    if (reply.appliedIndex !== undefined) this.#rememberLeader(request, reply.leader ?? server.id)
    this.#proven = server
    if (isLagging(reply) && this.#parts.elsewhere(request) === undefined) this.#lost.add(server.address)
    else this.#lost.delete(server.address)
    if (!reply.stream || !request.route.isReopened) return reply
    return { ...reply, stream: this.#monitor.untilMove(server, reply.stream, request.cancellation) }
  }

  #watch(server: ServerMember, request: ClassifiedRequest, leave: () => void): () => void {
    return isLongRunning(request)
      ? this.#monitor.followAt(server, leave)
      : this.#monitor.waitAt(server, leave)
  }

  #noteFailure({ address }: ServerMember, request: ClassifiedRequest, askedAtMs: number): void {
    if (request.route.isWrite && this.#isForOurLeader(request)) this.health.noteFailure(address, askedAtMs)
  }

  /** The usual server has a connection already. The others start at a point that differs between agents, to spread the load. */
  #alternativesTo(suspect: ServerMember): readonly ServerMember[] {
    const others = this.#servers().filter(({ id }) => id !== suspect.id)
    const start = Math.floor(this.#chooseAgainAtMs) % others.length
    const rank = ({ id, address }: ServerMember): number =>
      this.#lost.has(address) ? 2 : Number(id !== this.#server?.id)
    return [...others.slice(start), ...others.slice(0, start)].toSorted((a, b) => rank(a) - rank(b))
  }

  #move(from: ServerMember, to: ServerMember): void {
    this.#lost.add(from.address)
    this.#lost.delete(to.address)
    this.#server = to
    this.#proven = undefined
    const fields = { server: from.node, address: from.address, next: to.node }
    this.#parts.log.warn('server is silent or without a leader, switching to another', fields)
  }

  #servers(): readonly ServerMember[] {
    return this.#parts.servers.alive()
  }

  #addressed(request: ClassifiedRequest, server: ServerMember): ClassifiedRequest {
    const mayBeAnother =
      server.expect === 1 && this.#servers().length > 1 && this.#parts.elsewhere(request) === undefined
    return mayBeAnother ? forCluster(request, this.#parts.servers.clusterId) : request
  }

  /** True if the server reports no leader, since only that server may be cut off. This does not apply to another datacenter. */
  #canTryAnotherServer(request: ClassifiedRequest, reply: ApiReply): boolean {
    return canTryAnotherServer(request, reply) && this.#parts.elsewhere(request) === undefined
  }

  /** Later requests use another server too, if there is one. */
  #leave(server: ServerMember, { lost }: Search, why: string): void {
    lost.add(server.id)
    if (this.#leader?.id === server.id) this.#leader = undefined
    if (this.#server?.id === server.id) this.#choose(lost)
    if (this.#proven !== server) return
    this.#proven = undefined
    this.#parts.log.warn(`${why}, switching to another`, { server: server.node, address: server.address })
  }

  #isForOurLeader(request: ClassifiedRequest): boolean {
    return needsLeader(request) && this.#parts.elsewhere(request) === undefined
  }

  #rememberLeader(request: ClassifiedRequest, id: string): void {
    if (!this.#isForOurLeader(request)) return
    const nowMs = this.#parts.clock.nowMs()
    const earlier = this.#leader && nowMs < this.#leader.untilMs ? this.#leader.writes : 0
    this.#leader = { id, untilMs: nowMs + leaderMs, writes: earlier + 1 }
  }

  /** The leader, if it is known and connected. Otherwise the usual server forwards the write. */
  #leaderFor(request: ClassifiedRequest, lost: ReadonlySet<string>): ServerMember | undefined {
    const { clock, servers, link } = this.#parts
    const known = this.#leader
    if (!known || lost.has(known.id) || !this.#isForOurLeader(request)) return undefined
    const leader = servers.byId(known.id)
    if (clock.nowMs() >= known.untilMs || known.writes < frequentWritesMin || leader?.status !== 'alive')
      return undefined
    return !this.#lost.has(leader.address) && link.isReady(leader.address) ? leader : undefined
  }

  #choose(lost: ReadonlySet<string>): ServerMember | undefined {
    const { clock, random } = this.#parts
    const untried = this.#servers().filter(({ id }) => !lost.has(id))
    const trusted = untried.filter(({ address }) => !this.#lost.has(address))
    const candidates = trusted.length > 0 ? trusted : untried
    const isUsable = candidates.some(
      ({ id, address }) => id === this.#server?.id && address === this.#server.address,
    )
    if (isUsable && clock.nowMs() < this.#chooseAgainAtMs) return this.#server
    this.#server = candidates[random.below(candidates.length)]
    this.#chooseAgainAtMs = clock.nowMs() + this.#settings.rebalanceMs * (1 + random.next() / 2)
    return this.#server
  }
}
