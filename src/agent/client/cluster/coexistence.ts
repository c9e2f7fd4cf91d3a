/**
 * Finds out whether another cluster, or a copy of a server, runs beside the agent's own. Gossip only names the candidates.
 * A replacement's `beside` tag outlasts the old cluster by 15 s, and the old servers look alive for some seconds too.
 * An agent that believed both would ban the only cluster that is left, so it asks each side.
 */
import type { Clock } from '../../../base/clock.ts'
import { poll } from '../../../base/poll.ts'
import { stopAll, type Stop } from '../../../base/stop.ts'
import { withTimeout } from '../../../base/timeout.ts'
import type { ServerIdentity } from '../../../ports/operator.ts'
import { apiRequest } from '../../../ports/request.ts'
import type { AgentLink } from '../../link/index.ts'
import type { ServerDirectory } from '../../membership/server-directory.ts'
import type { ClusterAddress } from '../../membership/tags.ts'
import type { ClusterChoice } from './choice.ts'
import { copyKey } from './choose.ts'

export interface CoexistenceParts {
  readonly choice: ClusterChoice
  readonly servers: Pick<ServerDirectory, 'alive'>
  readonly link: Pick<AgentLink, 'request'>
  readonly clock: Clock
}

interface Candidate extends ClusterAddress {
  /** What to ban. */
  readonly key: string
}

const askEveryMs = 3_000
const answerMsMax = 3_000

/** Sends nothing unless there is a candidate. */
export function watchCoexistence(parts: CoexistenceParts): Stop {
  let stopAsking: Stop | undefined
  const ask = async (): Promise<void> => {
    await Promise.all(candidates(parts).map((candidate) => compare(parts, candidate)))
  }
  const update = (): void => {
    if (candidates(parts).length > 0) return void (stopAsking ??= poll(parts.clock, askEveryMs, ask, 0))
    stopAsking?.()
    stopAsking = undefined
  }
  return stopAll([parts.choice.changes.add(update), () => stopAsking?.()])
}

function candidates({ choice, servers }: CoexistenceParts): readonly Candidate[] {
  if (!choice.hasServers) return []
  const found = servers.alive().flatMap(({ id, address, cluster, beside, yields }): Candidate[] => {
    if (cluster === '' || yields) return []
    if (cluster !== choice.clusterId) return [{ key: cluster, address, cluster }]
    if (!beside) return []
    return [
      {
        ...beside,
        key: beside.cluster === cluster ? copyKey({ id, address: beside.address }) : beside.cluster,
      },
    ]
  })
  return found.filter(({ key }) => choice.mayBan(key))
}

/** Our servers are asked last, so that one which has been replaced by the candidate cannot answer. */
async function compare(parts: CoexistenceParts, candidate: Candidate): Promise<void> {
  const { choice } = parts
  const theirs = await processWithLeader(parts, candidate)
  if (theirs === undefined) return
  for (const server of choice.alive()) {
    const ours = await processWithLeader(parts, server)
    if (ours !== undefined && ours !== theirs && server.cluster === choice.clusterId)
      return choice.ban(candidate.key)
  }
}

/** Undefined unless the server at this address has that cluster, and a leader. */
export async function processWithLeader(
  { link, clock }: CoexistenceParts,
  { address, cluster }: ClusterAddress,
): Promise<string | undefined> {
  const request = apiRequest('GET', '/v1/internal/raft/identity')
  try {
    const reply = await withTimeout(clock, answerMsMax, link.request(address, request))
    if (reply?.status !== 200) return undefined
    const { Cluster, Process, HasLeader } = JSON.parse(reply.body.toString()) as ServerIdentity
    return HasLeader && Cluster === cluster ? Process : undefined
  } catch {
    return undefined
  } finally {
    request.cancellation.cancel()
  }
}
