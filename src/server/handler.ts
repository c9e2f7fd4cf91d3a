/**
 * Handles requests on a server: serves reads itself and forwards writes to the leader. A request that failed without effect is held until
 * there is a leader, so that callers hardly notice an election.
 */
import type { Clock } from '../base/clock.ts'
import { failure } from '../base/failure.ts'
import { smallBodyBytesMax } from '../base/system/held-requests.ts'
import { memory } from '../base/system/memory.ts'
import type { RaftServer } from '../raft/index.ts'
import { LinkLost, type AgentLink } from '../agent/link/index.ts'
import { type ApiReply, canTryAnotherServer, replyOf, wasWithLeader } from '../ports/request.ts'
import {
  type ClassifiedHandler,
  type ClassifiedRequest,
  forwardedHeader,
  needsLeader,
} from '../ports/route.ts'
import type { ServerDirectory } from '../agent/membership/server-directory.ts'
import { statusChange } from './raft-group/status-change.ts'

/** How long to wait before a retry if no change of leadership is reported. */
const retryMs = 100

interface HandlerParts {
  readonly raft: RaftServer
  readonly link: AgentLink
  readonly servers: ServerDirectory
  readonly clock: Clock
  /** Serves from this server's own state; accepts writes only while it leads. */
  readonly api: ClassifiedHandler
}

export function serverHandler(parts: HandlerParts, settings: { readonly holdMs: number }): ClassifiedHandler {
  const { raft, clock, api } = parts

  const write = async (request: ClassifiedRequest): Promise<ApiReply> => {
    let deadlineMs = clock.nowMs() + settings.holdMs
    for (;;) {
      const askedMs = clock.nowMs()
      const { role, leader: asked } = raft.status()
      const reply = role === 'leader' ? await api(request) : await forward(parts, settings, request)
      if (request.headers[forwardedHeader]) return withTerm(raft, reply)
      if (!canTryAnotherServer(request, reply) || request.cancellation.cancelled) return reply
      // The time that a leader had the request, such as a long restore, does not count as waiting for one.
      if (wasWithLeader(reply)) deadlineMs += clock.nowMs() - askedMs
      const { leader } = raft.status()
      // An unresponsive leader may have had the request for a long time, and there may be a new one by now.
      const isHopeless = leader === undefined || leader === asked
      const reason = raft.whyNoLeader()
      if (reason !== undefined) return noLeaderBecause(reason)
      if (clock.nowMs() >= deadlineMs && isHopeless) return replyOf(failure('raft.no-leader'))
      await statusChange({ raft, clock }, { limitMs: retryMs })
    }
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

async function forward(
  { raft, link, servers }: HandlerParts,
  { holdMs }: { readonly holdMs: number },
  request: ClassifiedRequest,
): Promise<ApiReply> {
  if (request.headers[forwardedHeader]) return replyOf(failure('raft.not-leader'))
  const { leader, leaderAddress } = raft.status()
  if (leader === undefined || leaderAddress === undefined) return replyOf(failure('raft.no-leader'))
  try {
    const headers = { ...request.headers, [forwardedHeader]: '1' }
    const reply = await link.request(servers.addressOf(leader, leaderAddress), { ...request, headers })
    // The caller can then read its own write from this server. If this server lags behind, the write has succeeded
    // anyway.
    const { appliedIndex, appliedTerm } = reply
    if (appliedIndex !== undefined) await raft.waitApplied(appliedIndex, holdMs, appliedTerm).catch(() => {})
    return { ...reply, leader }
  } catch (error) {
    if (!(error instanceof LinkLost) || !error.permitsAnother(request)) return replyOf(error)
    return replyOf(failure(error.reached ? 'raft.not-leader' : 'raft.no-leader'))
  }
}
