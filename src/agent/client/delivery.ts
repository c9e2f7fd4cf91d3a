/**
 * Takes one request of a client agent from server to server, until one answers it or its time is up. An
 * attempt can end without an answer in three ways:
 *
 * - A *refusal*: the server replies that it has no leader.
 * - A *loss*: the connection breaks, or never opens.
 * - A *move*: `ServerMonitor` has found a better server. The old connection stays open.
 */
import type { Clock } from '../../base/clock.ts'
import { failure } from '../../base/failure.ts'
import {
  hasRemainingWait,
  isBlocking,
  isLongRunning,
  longHoldMs,
  withRemainingWait,
} from '../../ports/blocking-query.ts'
import { canTryAnotherServer, isInDoubt, replyOf, wasWithLeader, type ApiReply } from '../../ports/request.ts'
import { needsLeader, type ClassifiedRequest } from '../../ports/route.ts'
import { Attempts, LinkLost, type ForwardingHealth, type Stamps } from '../link/index.ts'
import type { ServerMember } from '../membership/tags.ts'
import type { LeaderProbes } from './leader-probes.ts'
import type { ServerChoice, Tried } from './server-choice.ts'
import { stalledMs, type ServerHealth } from './server-health.ts'
import type { ServerMonitor } from './server-monitor.ts'

export interface DeliveryParts {
  readonly clock: Clock
  readonly choice: ServerChoice
  readonly serverHealth: ServerHealth
  readonly probes: LeaderProbes
  readonly monitor: ServerMonitor
  readonly health: ForwardingHealth
  readonly stamps: Stamps
  /** Sends one attempt. Rejects with `LinkLost`. */
  readonly send: (server: ServerMember, attempt: ClassifiedRequest) => Promise<ApiReply>
  /** Whether a request is for this agent's datacenter. */
  readonly isLocal: (request: ClassifiedRequest) => boolean
  /** How long a request looks for a server (`rpc_hold_timeout`). 0 turns waiting off. */
  readonly holdMs: number
  readonly defaultWaitMs: number
}

const searchAgainMs = 50
/**
 * For routes with `failsFast`: enough to pass over stopped servers, but not to wait for a second dead host.
 */
const quickSearchMs = 500
/**
 * If such a request loses its server only after this long, probes have found no better one. The agent is
 * probably cut off, and another attempt would only delay the error, and with it `acl.down_policy`.
 */
const quickLossMs = 2_000
const none: readonly never[] = []

export class Delivery {
  readonly #parts: DeliveryParts
  readonly #request: ClassifiedRequest
  readonly #isForOurLeader: boolean
  readonly #attempts: Attempts
  readonly #beganAtMs: number
  /** Limits the search for a server. The time in which a working server had the request does not count. */
  #deadlineMs: number
  /** The deadline has passed, but a server has named a leader since. */
  #isExtended = false
  #tried: Tried = none
  /** The servers that the request has left because the agent moved. */
  #movedFrom: readonly ServerMember[] = none
  /** A connection broke while its server had the request. */
  #wasInterrupted = false

  constructor(parts: DeliveryParts, request: ClassifiedRequest) {
    this.#parts = parts
    this.#request = request
    this.#isForOurLeader = needsLeader(request) && parts.isLocal(request)
    // For another datacenter, the server that routes the write stamps it.
    this.#attempts = new Attempts(request, this.#isForOurLeader ? parts.stamps : undefined)
    this.#beganAtMs = parts.clock.nowMs()
    this.#deadlineMs = this.#beganAtMs + (request.route.failsFast ? quickSearchMs : parts.holdMs)
  }

  async run(): Promise<ApiReply> {
    let reply: ApiReply | undefined
    let server = this.#choose() ?? (await this.#waitForServer())
    for (let isFirst = true; server; isFirst = false) {
      const askedAtMs = this.#parts.clock.nowMs()
      reply = await this.#attempt(server, askedAtMs, isFirst)
      if ((reply && !this.#isRefusal(reply)) || this.#request.cancellation.cancelled) break
      server = await this.#next(server, askedAtMs, reply !== undefined)
    }
    return this.#attempts.conclude(reply ?? replyOf(failure('agent.no-servers')))
  }

  /** The server for the next attempt, or undefined if the request fails. */
  async #next(last: ServerMember, askedAtMs: number, wasRefused: boolean): Promise<ServerMember | undefined> {
    const { choice, probes, holdMs } = this.#parts
    // Routes such as `/v1/status/leader` report a missing leader at once, so a refusal is their answer.
    if (this.#request.route.failsFast) {
      const hasMoved = this.#movedFrom.at(-1) === last
      const mayGoOn = !wasRefused && (hasMoved || this.#elapsedMs(askedAtMs) < quickLossMs)
      return mayGoOn && this.#hasTime() ? this.#choose() : undefined
    }
    // A blocking query may have waited for minutes. The servers that failed it before may be back by now, and
    // its deadline is long past, so it searches anew. After a refusal, that needs the probe below.
    const wasHeldLong = this.#wasHeldLong(askedAtMs)
    if (wasHeldLong) this.#tried = [last.id]
    if (wasHeldLong && !wasRefused) this.#restartSearch()
    if (this.#hasTime()) return this.#choose() ?? this.#waitForServer()
    // The time is up. If it went on unreachable servers, there is no reason to expect a better one.
    // Nor if a server that named a leader has refused too: each of the others would delay the error as long.
    const isRefusedAgain = wasRefused && this.#isExtended && !wasHeldLong
    const mayExtend = holdMs !== 0 && (wasRefused || this.#isExtended) && !isRefusedAgain
    if (!mayExtend) return undefined
    // A server that is cut off uses up the whole time before it refuses, while the others may have a leader.
    // But this agent may be cut off too, and only the refusal tells a lock holder here to stop. So the
    // request goes on only if another server names a leader right now.
    const server = await probes.firstWithLeader(choice.untried(this.#tried))
    if (wasHeldLong) this.#restartSearch()
    this.#isExtended = true
    return server
  }

  /**
   * Whether the last server had the request as a waiting blocking query. A slow failure must not count, or
   * each would restart the search, which would never end. So the query must have had time left to wait, and
   * have stayed well beyond the `holdMs` for which a server holds any request before it refuses.
   */
  #wasHeldLong(askedAtMs: number): boolean {
    const { holdMs, defaultWaitMs } = this.#parts
    const couldBlock = hasRemainingWait(this.#request, askedAtMs - this.#beganAtMs, defaultWaitMs)
    return couldBlock && this.#elapsedMs(askedAtMs) >= Math.max(longHoldMs, 2 * holdMs)
  }

  #restartSearch(): void {
    this.#deadlineMs = this.#parts.clock.nowMs() + this.#parts.holdMs
    this.#isExtended = false
  }

  #hasTime(): boolean {
    return this.#parts.clock.nowMs() < this.#deadlineMs && !this.#request.cancellation.cancelled
  }

  #choose(): ServerMember | undefined {
    const { choice } = this.#parts
    return (this.#isForOurLeader ? choice.leader(this.#tried) : undefined) ?? choice.usual(this.#tried)
  }

  /** All known servers were tried. Waits a moment, then starts again with the servers that gossip knows. */
  async #waitForServer(): Promise<ServerMember | undefined> {
    this.#tried = none
    for (;;) {
      await new Promise<void>((resolve) => this.#parts.clock.after(searchAgainMs, resolve))
      if (!this.#hasTime() || this.#request.route.failsFast) return undefined
      const server = this.#choose()
      if (server) return server
    }
  }

  /** The reply, or undefined if the server was lost or left, and the request can go to another. */
  async #attempt(server: ServerMember, askedAtMs: number, isFirst: boolean): Promise<ApiReply | undefined> {
    const { send, defaultWaitMs } = this.#parts
    try {
      const reply = await this.#attempts.send(
        (attempt) =>
          send(
            server,
            // A blocking query that changes servers must not start its `wait` over.
            isFirst ? attempt : withRemainingWait(attempt, askedAtMs - this.#beganAtMs, defaultWaitMs),
          ),
        (leave) => this.#watch(server, () => this.#mayMove(server, askedAtMs) && leave()),
      )
      if (!reply) this.#afterMove(server, askedAtMs)
      else if (this.#isRefusal(reply)) this.#afterRefusal(server, reply, askedAtMs)
      else if (isInDoubt(reply)) this.#noteUnansweredWrite(server, askedAtMs)
      return reply
    } catch (error) {
      return error instanceof LinkLost ? this.#afterLoss(server, error, askedAtMs) : replyOf(error)
    }
  }

  /**
   * Whether the server has no leader. It alone may be cut off, so another is worth trying. But if the leader
   * is missing in another datacenter, all our servers would say the same.
   */
  #isRefusal(reply: ApiReply): boolean {
    return canTryAnotherServer(this.#request, reply) && this.#parts.isLocal(this.#request)
  }

  /** A blocking query or stream is slow by design, so its wait casts no suspicion on the server. */
  #watch(server: ServerMember, leave: () => void): () => void {
    const { monitor } = this.#parts
    return isLongRunning(this.#request) ? monitor.followAt(server, leave) : monitor.waitAt(server, leave)
  }

  #mayMove(server: ServerMember, askedAtMs: number): boolean {
    // A request leaves each server only once, so that it cannot circle between them.
    if (this.#movedFrom.some(({ id }) => id === server.id)) return false
    const hasChangedServer = this.#movedFrom.length > 0 || this.#wasInterrupted
    if (!hasChangedServer || !isBlocking(this.#request)) return true
    // If the network drops large packets, a large reply stalls whichever connection carries it. That server
    // then looks silent, and the query would move on and stall the next one, forever. So a blocking query
    // that has just moved waits until the keepalive has had time to break its connection. Failing it at once
    // would be wrong, because two short pauses of servers look the same.
    return this.#elapsedMs(askedAtMs) >= stalledMs
  }

  #afterMove(server: ServerMember, askedAtMs: number): void {
    this.#movedFrom = [...this.#movedFrom, server]
    // The agent may have moved to a server that this request has tried before.
    this.#tried = [server.id]
    // The wait at the old server does not count, and the next one gets its attempt even if no time was left.
    this.#deadlineMs += this.#elapsedMs(askedAtMs) + searchAgainMs
  }

  #afterRefusal(server: ServerMember, refusal: ApiReply, askedAtMs: number): void {
    // The request was at a server that led, or seemed to. The wait for another leader begins only now.
    if (wasWithLeader(refusal)) this.#deadlineMs += this.#elapsedMs(askedAtMs)
    this.#giveUpOn(server, 'server without a leader')
  }

  /** The reply for the caller, or undefined if the request can go to another server. */
  #afterLoss(server: ServerMember, loss: LinkLost, askedAtMs: number): ApiReply | undefined {
    this.#giveUpOn(server, 'server lost')
    if (!loss.unsent) this.#noteUnansweredWrite(server, askedAtMs)
    // The write may have taken effect, and nothing would keep it from running twice.
    if (!this.#attempts.survives(loss)) return replyOf(loss)
    // Part of an upload is gone with the connection. This error tells whoever has the file to send it again.
    if (this.#request.stream?.isSpent) return replyOf(failure('raft.not-leader'))
    if (!loss.unsent && this.#stallsEveryConnection(server, askedAtMs)) return replyOf(loss)
    if (!loss.unsent) this.#wasInterrupted = true
    // The time at a working server is given back. The time spent on connecting in vain is not.
    if (loss.reached) this.#deadlineMs += this.#elapsedMs(askedAtMs)
    return undefined
  }

  /**
   * A second connection has broken soon after it got this request, so the request is the likely cause; see
   * `#mayMove`. The first may have broken only after the request had moved away from it.
   */
  #stallsEveryConnection(server: ServerMember, askedAtMs: number): boolean {
    const hasBroken = ({ address }: ServerMember): boolean =>
      address !== server.address && this.#parts.serverHealth.hasBrokenLately(address)
    return (this.#wasInterrupted || this.#movedFrom.some(hasBroken)) && this.#elapsedMs(askedAtMs) < stalledMs
  }

  #giveUpOn(server: ServerMember, why: string): void {
    this.#tried = [...this.#tried, server.id]
    this.#parts.choice.noteFailure(server, this.#tried, why)
  }

  /** Feeds the condition `forwarding-fails`, which is only about the path to our own leader. */
  #noteUnansweredWrite({ address }: ServerMember, askedAtMs: number): void {
    if (this.#request.route.isWrite && this.#isForOurLeader)
      this.#parts.health.noteFailure(address, askedAtMs)
  }

  #elapsedMs(sinceMs: number): number {
    return this.#parts.clock.nowMs() - sinceMs
  }
}
