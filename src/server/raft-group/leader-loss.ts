import type { Clock } from '../../base/clock.ts'
import type { Condition } from '../../domain/condition.ts'
import type { Logger } from '../../base/logger.ts'
import type { ConditionSink } from '../../ports/conditions.ts'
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
  readonly conditions: ConditionSink
  readonly clock: Clock
  readonly log: Logger
  readonly raftMultiplier: number
}

/** Logs once per outage which servers the cluster is missing, and keeps the condition `no-leader` while it lasts. */
export function warnOfLeaderLoss({
  raft,
  servers,
  conditions,
  clock,
  log,
  raftMultiplier,
}: Watched): () => void {
  const seconds = Math.max(outageSecondsMin, electionSeconds * raftMultiplier)
  let cancelTimer: (() => void) | undefined
  let isLasting = false
  const diagnose = (): { readonly remedy: string; readonly missing: readonly string[] } => {
    const { configuration } = raft.status()
    const isAlive = (id: string): boolean => servers.byId(id)?.status === 'alive'
    const missing = configuration.servers.filter(({ id }) => !isAlive(id))
    const remedy = canWork(configuration, isAlive)
      ? 'check that the servers can reach each other at their server port (8300), and that `proconsul info` shows no other conditions there'
      : "start the missing servers, or if their data is lost, use 'proconsul operator raft recover'"
    return { remedy, missing: missing.map(({ id, address }) => servers.nameOf(id) ?? address) }
  }
  const read = (): readonly Condition[] => {
    if (!isLasting) return []
    const { remedy, missing } = diagnose()
    const lack = missing.length > 0 ? ` and misses ${missing.join(', ')}` : ''
    const cutOff =
      'if the others have a leader, this server is cut off or the clone of one, and needs no recovery; otherwise'
    return [
      {
        code: 'no-leader',
        message: `this server has no leader${lack}, so its stale reads are out of date; ${cutOff} ${remedy}`,
      },
    ]
  }
  conditions.add(read, { logsItself: true })
  const warn = (): void => {
    const { id: self, configuration } = raft.status()
    // A server that is not in a Raft group logs separately what it is waiting for.
    if (!configuration.servers.some(({ id }) => id === self)) {
      cancelTimer = clock.after(seconds * 1_000, warn)
      return
    }
    isLasting = true
    const { remedy, missing } = diagnose()
    const fields = missing.length > 0 ? { missing } : {}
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
      isLasting = false
    }
  }
  const forget = raft.onStatus(({ leader }) => follow(leader))
  follow(raft.status().leader)
  return () => {
    forget()
    cancelTimer?.()
  }
}
