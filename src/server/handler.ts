/**
 * Handles requests on a server: serves reads itself and forwards writes to the leader. A request that is safe to retry is held until
 * there is a leader, so that callers do not notice an election.
 */
import type { Clock } from '../base/clock.ts'
import { failure } from '../base/failure.ts'
import { smallBodyBytesMax } from '../system/held-requests.ts'
import { memory } from '../system/memory.ts'
import type { RaftServer, RaftStatus } from '../raft/index.ts'
import { Attempts, LinkLost, Stamps, type AgentLink, type ForwardingHealth } from '../agent/link/index.ts'
import {
  type ApiReply,
  canTryAnotherServer,
  hadNoEffect,
  isInDoubt,
  replyOf,
  wasWithLeader,
} from '../ports/request.ts'
import {
  type ClassifiedHandler,
  type ClassifiedRequest,
  forwardedHeader,
  forwardedHeaders,
  needsLeader,
} from '../ports/route.ts'
import type { ServerDirectory } from '../agent/membership/server-directory.ts'
import { statusChange } from './raft-group/status-change.ts'
import type { Commit } from '../ports/stamp.ts'

/** How long to wait before a retry if no change of leadership is reported. */
const retryMs = 100

interface HandlerParts {
  readonly raft: RaftServer
  readonly link: AgentLink
  readonly servers: ServerDirectory
  readonly clock: Clock
  readonly health: ForwardingHealth
  readonly commit: () => Commit | undefined
  /** Serves from this server's own state; accepts writes only while it leads. */
  readonly api: ClassifiedHandler
}

export function serverHandler(parts: HandlerParts, settings: { readonly holdMs: number }): ClassifiedHandler {
  const { raft, clock, api } = parts
  const stamps = new Stamps(parts.commit)

  const write = async (request: ClassifiedRequest): Promise<ApiReply> => {
    const isForwarded = request.headers[forwardedHeader] !== undefined
    const beganMs = clock.nowMs()
    const { role, term } = raft.status()
    // A leader learns the outcome of its own proposals from the log, so they need no stamp, except to withdraw
    // what it has forwarded as a follower.
    const mustWithdraw = stamps.hasWriteInDoubt && !isForwarded && !request.stamp
    const reply = role === 'leader' && !mustWithdraw ? await api(request) : undefined
    if (isForwarded) return reply ? withTerm(raft, reply) : replyOf(failure('raft.not-leader'))
    if (reply && (!canTryAnotherServer(request, reply) || request.cancellation.cancelled)) return reply
    const deadlineMs = (reply && wasWithLeader(reply) ? clock.nowMs() : beganMs) + settings.holdMs
    if (reply && clock.nowMs() >= deadlineMs && raft.status().term === term) return reply
    const attempts = new Attempts(request, stamps)
    const delivery = { request, attempts, deadlineMs, holdMs: settings.holdMs, hasReply: false }
    const last = await deliver(parts, delivery)
    if (request.route.isWrite && !delivery.hasReply && (isInDoubt(last) || hadNoEffect(last)))
      noteFailure(parts, { term, beganMs })
    return attempts.conclude(last)
  }

  /** The body stays in memory until the write is committed, which may include an election. */
  const writeLarge = async (request: ClassifiedRequest): Promise<ApiReply> => {
    const release = memory.reserve('incoming', request.body.length)
    return release instanceof Error ? replyOf(release) : write(request).finally(release)
  }

  return (request) => {
    if (!needsLeader(request)) return api(request)
    return request.body.length > smallBodyBytesMax ? writeLarge(request) : write(request)
  }
}

/** Keeps the code, so that client agents still try other servers. */
export function noLeaderBecause(reason: string): ApiReply {
  const reply = replyOf(failure('raft.no-leader'))
  return { ...reply, body: Buffer.from(`${reply.body.toString()}: ${reason}`) }
}

/** Adds the term, so that the server that forwarded the write knows immediately that it is committed. */
function withTerm(raft: RaftServer, reply: ApiReply): ApiReply {
  return reply.appliedIndex === undefined ? reply : { ...reply, appliedTerm: raft.status().term }
}

function noteFailure(
  { raft, health }: HandlerParts,
  { term, beganMs }: { readonly term: number; readonly beganMs: number },
): void {
  const now = raft.status()
  if (now.term !== term || now.role === 'leader' || now.leaderAddress === undefined) health.reset()
  else health.noteFailure(now.leaderAddress, beganMs)
}

interface Delivery {
  readonly request: ClassifiedRequest
  readonly attempts: Attempts
  readonly holdMs: number
  deadlineMs: number
  /** The leader has answered the last attempt, if only with an error from the primary datacenter. */
  hasReply: boolean
}

async function deliver(parts: HandlerParts, delivery: Delivery): Promise<ApiReply> {
  const { raft, clock } = parts
  const { request, attempts } = delivery
  for (;;) {
    const askedMs = clock.nowMs()
    const status = raft.status()
    const reply = await attempt(parts, delivery, status)
    if (!reply) continue
    if (!canTryAnotherServer(request, reply) || request.cancellation.cancelled) return reply
    const { leader } = raft.status()
    // The time that a leader had the request, such as a long restore, does not count as waiting for one. But a write that stalls every
    // connection to the same leader must not be sent forever.
    if (wasWithLeader(reply) && !(attempts.mayHaveEffect && leader === status.leader))
      delivery.deadlineMs += clock.nowMs() - askedMs
    const reason = raft.whyNoLeader()
    if (reason !== undefined) return noLeaderBecause(reason)
    // An unresponsive leader may have had the request for a long time, and there may be a new one by now.
    if (leader !== undefined && leader !== status.leader) continue
    if (clock.nowMs() >= delivery.deadlineMs) return replyOf(failure('raft.no-leader'))
    await statusChange({ raft, clock }, { limitMs: retryMs })
  }
}

/** Undefined if Raft names another leader before this one has replied, and the request can be sent again. */
async function attempt(
  { raft, link, servers, api }: HandlerParts,
  delivery: Delivery,
  { role, leader, leaderAddress }: RaftStatus,
): Promise<ApiReply | undefined> {
  const { attempts, holdMs } = delivery
  delivery.hasReply = false
  if (role === 'leader') return attempts.send(api)
  if (leader === undefined || leaderAddress === undefined) return replyOf(failure('raft.no-leader'))
  const forward: ClassifiedHandler = async (request) => {
    const headers = forwardedHeaders(request)
    const reply = await link.request(servers.addressOf(leader, leaderAddress), { ...request, headers })
    delivery.hasReply = !request.cancellation.cancelled
    // The caller can then read its own write from this server. If this server lags behind, the write has succeeded
    // anyway.
    const { appliedIndex, appliedTerm } = reply
    if (appliedIndex !== undefined) await raft.waitApplied(appliedIndex, holdMs, appliedTerm).catch(() => {})
    return { ...reply, leader }
  }
  try {
    return await attempts.send(forward, (leave) =>
      raft.onStatus((now) => now.leader !== undefined && now.leader !== leader && leave()),
    )
  } catch (error) {
    if (!(error instanceof LinkLost) || !attempts.survives(error)) return replyOf(error)
    return replyOf(failure(error.reached ? 'raft.not-leader' : 'raft.no-leader'))
  }
}
