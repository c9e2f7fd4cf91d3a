/**
 * A server that has not caught up would report "not found" for data that it has not received yet. It forwards reads to a server that has
 * the state, or rejects them so that callers try another.
 */
import type { Clock } from '../base/clock.ts'
import { failure } from '../base/failure.ts'
import type { Condition } from '../domain/condition.ts'
import { type ApiReply, hadNoEffect, replyOf } from '../ports/request.ts'
import {
  type ClassifiedHandler,
  type ClassifiedRequest,
  forwardedHeader,
  forwardedHeaders,
  needsLeader,
} from '../ports/route.ts'
import type { RaftServer } from '../raft/index.ts'
import { LinkLost, type AgentLink } from '../agent/link/index.ts'
import type { ServerDirectory } from '../agent/membership/server-directory.ts'
import { statusChange } from './raft-group/status-change.ts'

/** How long to wait before trying all servers again. */
const retryMs = 250

interface Parts {
  readonly raft: RaftServer
  readonly link: Pick<AgentLink, 'request'>
  readonly servers: Pick<ServerDirectory, 'alive' | 'addressOf'>
  readonly clock: Clock
  readonly isCaughtUp: () => boolean
}

/** `holdMs`: how long a read waits until this server or another one has the state. */
export function untilCaughtUp(here: ClassifiedHandler, parts: Parts, holdMs: number): ClassifiedHandler {
  const { clock, isCaughtUp } = parts

  const readElsewhere = async (request: ClassifiedRequest): Promise<ApiReply> => {
    const deadlineMs = clock.nowMs() + (request.route.failsFast ? 0 : holdMs)
    const isOver = (): boolean => clock.nowMs() >= deadlineMs || request.cancellation.cancelled
    while (!isCaughtUp()) {
      for (const address of serversWithState(parts)) {
        const reply = await ask(parts.link, address, request)
        if (reply?.stream && request.route.isReopened)
          return { ...reply, stream: until(isCaughtUp, reply.stream) }
        if (reply) return reply
        if (isOver()) break
      }
      if (isOver()) return replyOf(failure('raft.no-leader'))
      await statusChange(parts, { limitMs: retryMs })
    }
    return here(request)
  }

  return (request) => {
    if (isCaughtUp() || request.route.needsNoState || needsLeader(request)) return here(request)
    // Two empty servers must not pass a request back and forth.
    if (request.headers[forwardedHeader]) return Promise.resolve(replyOf(failure('raft.no-leader')))
    return readElsewhere(request)
  }
}

/** Agents keep their streams for as long as they can. This one would pass through two servers for ever. */
async function* until(isCaughtUp: () => boolean, stream: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  for await (const chunk of stream) {
    yield chunk
    if (isCaughtUp()) return
  }
}

export function catchUpConditions(raft: Pick<RaftServer, 'isCaughtUp'>): readonly Condition[] {
  const message =
    'this server has not received the state from a leader yet, so it forwards reads to other servers'
  return raft.isCaughtUp() ? [] : [{ code: 'catching-up', message }]
}

/** The addresses of servers that have the state, the leader first. A server announces the cluster ID once its state has it. */
function serversWithState({ raft, servers }: Parts): readonly string[] {
  const { id: self, leader, leaderAddress } = raft.status()
  const others = servers.alive().filter(({ id, cluster }) => id !== self && id !== leader && cluster !== '')
  const addresses = others.map(({ address }) => address)
  if (leader === undefined || leader === self || leaderAddress === undefined) return addresses
  return [servers.addressOf(leader, leaderAddress), ...addresses]
}

/** Undefined if that server cannot serve the read either. */
async function ask(
  link: Parts['link'],
  address: string,
  request: ClassifiedRequest,
): Promise<ApiReply | undefined> {
  try {
    const headers = forwardedHeaders(request)
    const reply = await link.request(address, { ...request, headers })
    return hadNoEffect(reply) ? undefined : reply
  } catch (error) {
    // Only reads get here, and they can be retried.
    return error instanceof LinkLost ? undefined : replyOf(error)
  }
}
