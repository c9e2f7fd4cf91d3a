import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { RaftServer } from '../../raft/index.ts'
import type { ServerDirectory } from '../../agent/membership/server-directory.ts'
import { canWork } from './raft-members.ts'

/** Elections take much less, even on busy hosts. */
const outageSecondsMin = 10
/** Time for several elections, for each step of `raft_multiplier`. */
const electionSeconds = 2.5

interface Watched {
  readonly raft: Pick<RaftServer, 'status' | 'onStatus'>
  readonly servers: Pick<ServerDirectory, 'byId' | 'nameOf'>
  readonly clock: Clock
  readonly log: Logger
  readonly raftMultiplier: number
}

/** Tells operators once per outage which servers the cluster is missing. */
export function warnOfLeaderLoss({ raft, servers, clock, log, raftMultiplier }: Watched): () => void {
  const seconds = Math.max(outageSecondsMin, electionSeconds * raftMultiplier)
  let cancelTimer: (() => void) | undefined
  const warn = (): void => {
    const { id: self, configuration } = raft.status()
    // A server that is not in a group says itself what it is waiting for.
    if (!configuration.servers.some(({ id }) => id === self)) {
      cancelTimer = clock.after(seconds * 1_000, warn)
      return
    }
    const isAlive = (id: string): boolean => servers.byId(id)?.status === 'alive'
    const missing = configuration.servers.filter(({ id }) => !isAlive(id))
    const remedy = canWork(configuration, isAlive)
      ? 'check that the servers can reach each other at their server port (8300), and that `proconsul info` shows no conditions there'
      : "start the missing servers, or if their data is lost, use 'proconsul operator raft recover'"
    const names = missing.map(({ id, address }) => servers.nameOf(id) ?? address)
    const fields = names.length > 0 ? { missing: names } : {}
    log.warn(
      `this server has had no leader for ${seconds} s, so writes and normal reads fail; ${remedy}`,
      fields,
    )
  }
  const follow = (leader: string | undefined): void => {
    if (leader === undefined) cancelTimer ??= clock.after(seconds * 1_000, warn)
    else {
      cancelTimer?.()
      cancelTimer = undefined
    }
  }
  const forget = raft.onStatus(({ leader }) => follow(leader))
  follow(raft.status().leader)
  return () => {
    forget()
    cancelTimer?.()
  }
}
