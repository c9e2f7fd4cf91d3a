/** How a server leaves the Raft group, and when it should not. */
import type { Clock } from '../../base/clock.ts'
import { failure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import type { GossipPool } from '../../gossip/index.ts'
import type { RaftServer } from '../../raft/index.ts'
import type { ServerDirectory } from '../../agent/membership/server-directory.ts'
import { stoppingTag } from '../../agent/membership/tags.ts'
import { canDoWithout } from './raft-members.ts'
import { majorityOf } from './server-health.ts'
import { statusChange } from './status-change.ts'

export interface LossParts {
  readonly raft: Pick<RaftServer, 'status'>
  readonly servers: Pick<ServerDirectory, 'byId'>
  /** Resolves with undefined if the server does not respond. */
  readonly ask: (id: string, address: string) => Promise<object | undefined>
}

/**
 * Rejects with `agent.cannot-leave` if the other servers could not continue. They are asked, because gossip takes seconds to notice a
 * failure. The last server may leave: its cluster returns with it.
 */
export async function refuseLoss({ raft, servers, ask }: LossParts): Promise<void> {
  const { id, configuration } = raft.status()
  const voters = configuration.servers.filter(({ voter }) => voter)
  const responding = await Promise.all(
    voters.map(async (voter) => {
      const other = voter.id === id ? undefined : servers.byId(voter.id)
      return other?.status === 'alive' && (await ask(voter.id, other.address)) ? voter.id : undefined
    }),
  )
  const isAlive = (other: string): boolean => responding.includes(other)
  if (voters.length === 1 || canDoWithout(id, configuration, isAlive)) return
  throw failure('agent.cannot-leave', {
    remaining: voters.filter((voter) => isAlive(voter.id)).length,
    servers: voters.length,
    needed: majorityOf(voters.length),
  })
}

/** How long a leader that stops waits to learn whether a majority is left to elect a successor. */
const majorityMsMax = 1_000

/** A leader transfers leadership first, to avoid an election. */
export async function resign(raft: RaftServer, servers: ServerDirectory, log: Logger): Promise<void> {
  const { role, term, configuration, id } = raft.status()
  if (role !== 'leader' || !configuration.servers.some((server) => server.voter && server.id !== id)) return
  // A successor begins a new term. A leader that steps down in its own term has lost its majority, so no successor will come.
  const lostMajority = Promise.withResolvers<void>()
  const forget = raft.onStatus(() => {
    const now = raft.status()
    if (now.role !== 'leader' && now.term === term) lostMajority.resolve()
  })
  try {
    await raft.readBarrier(majorityMsMax)
    await Promise.race([raft.transferLeadership(successorOf(raft, servers)), lostMajority.promise])
  } catch (error) {
    log.info(
      'could not transfer leadership; the other servers will elect a leader if a majority is running',
      {
        error,
      },
    )
  } finally {
    forget()
  }
}

/** Returns the most recently responsive voter that is staying, if others are about to stop. Undefined lets Raft choose. */
function successorOf(raft: RaftServer, servers: ServerDirectory): string | undefined {
  const { id: self, configuration } = raft.status()
  const others = configuration.servers.flatMap(
    ({ id, voter }) => (voter && id !== self && servers.byId(id)) || [],
  )
  const staying = others.filter(({ status, stopping }) => status === 'alive' && !stopping)
  if (!others.some(({ status, stopping }) => stopping || status === 'leaving' || status === 'left'))
    return undefined
  const replicas = new Map(raft.replicas())
  const silenceOf = (id: string): number => replicas.get(id)?.silentMs ?? Number.MAX_SAFE_INTEGER
  return staying.map(({ id }) => id).toSorted((a, b) => silenceOf(a) - silenceOf(b))[0]
}

/** Resolves when the group no longer includes this server, when there is no leader, or after `limitMs`. */
export function removedFrom(raft: RaftServer, clock: Clock, limitMs: number): Promise<void> {
  const isOver = (): boolean => {
    const { id, role, leader, configuration } = raft.status()
    return (
      role === 'leader' || leader === undefined || !configuration.servers.some((server) => server.id === id)
    )
  }
  return isOver() ? Promise.resolve() : statusChange({ raft, clock }, { limitMs, to: isOver })
}

/**
 * Warns when this server was removed from the group without leaving. It is still running, and its operator might not
 * notice.
 */
export function warnOfRemoval(raft: RaftServer, pool: GossipPool, log: Logger): () => void {
  const isMember = (): boolean => {
    const { id, configuration } = raft.status()
    return configuration.servers.some((server) => server.id === id)
  }
  let wasMember = isMember()
  return raft.onStatus(() => {
    if (wasMember && !isMember() && pool.self().status === 'alive' && !pool.self().tags[stoppingTag]) {
      const remedy = "stop it with 'proconsul leave', or the leader will add it again within a minute or two"
      log.warn(`this server was removed from the Raft group and no longer votes; ${remedy}`)
    }
    wasMember = isMember()
  })
}
