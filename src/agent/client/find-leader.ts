import type { Clock } from '../../base/clock.ts'
import { withTimeout } from '../../base/timeout.ts'
import { type ApiReply, apiRequest } from '../../ports/request.ts'
import type { AgentLink } from '../link/index.ts'
import type { ServerMember } from '../membership/tags.ts'

/** Short, because servers serve this from memory and the caller has already waited a long time. */
const answerMsMax = 1_000

/** Resolves with the first of these servers that reports being the leader; undefined if none does in time. */
export function findLeader(
  servers: readonly ServerMember[],
  { link, clock }: { readonly link: Pick<AgentLink, 'request'>; readonly clock: Clock },
): Promise<ServerMember | undefined> {
  const request = apiRequest('GET', '/v1/status/leader')
  const answers = servers.map(async (server) => {
    if (namesItself(server, await link.request(server.address, request))) return server
    throw new Error(`${server.node} is not the leader`)
  })
  const first = Promise.any(answers).catch(() => undefined)
  return withTimeout(clock, answerMsMax, first).finally(() => request.cancellation.cancel())
}

function namesItself({ address }: ServerMember, { status, body }: ApiReply): boolean {
  return status === 200 && JSON.parse(body.toString()) === address
}
