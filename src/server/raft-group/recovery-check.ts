/** Keeps `peers.json` from creating a second cluster: on a server without data, or alongside servers that need no recovery. */
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import type { Clock } from '../../base/clock.ts'
import { failure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import { formatAddress } from '../../base/address.ts'
import { withTimeout } from '../../base/timeout.ts'
import type { AgentConfig } from '../../config/config.ts'
import {
  coreSettings,
  type Configuration,
  type DiskLog,
  type GrpcPeerTransport,
  type SnapshotStore,
} from '../../raft/index.ts'
import { askPeer } from './agreement/peers.ts'
import { canWork } from './raft-members.ts'
import { peersFileIn } from './recovery.ts'

/** Lost hosts do not respond, and must not delay a recovery for long. */
const answerMsMax = 1_000
const askAgainMs = 250

export interface RecoveryParts {
  readonly config: Pick<AgentConfig, 'advertiseHost' | 'raftMultiplier'> & {
    readonly ports: { readonly server: number }
  }
  readonly dataDir: string
  readonly nodeId: string
  readonly disk: Pick<DiskLog, 'open' | 'close'>
  readonly snapshots: Pick<SnapshotStore, 'newest'>
  readonly transport: Pick<GrpcPeerTransport, 'ask'>
  readonly clock: Clock
  readonly log: Logger
}

/** Resolves with whether the listed servers become the group. Throws `agent.cannot-start` on a server without data. */
export async function checkRecovery(parts: RecoveryParts, listed: Configuration): Promise<boolean> {
  const { dataDir, disk, snapshots, log } = parts
  const file = peersFileIn(dataDir)
  const { lastIndex, hard, configuration } = await disk.open()
  const snapshot = await snapshots.newest()
  if (lastIndex === 0 && !snapshot && !hard.loss && !existsSync(join(dataDir, 'raft', 'damaged'))) {
    await disk.close()
    const reason =
      `${file}: this server has no Raft data, so it would bootstrap an empty cluster; remove the file here, and run ` +
      "'proconsul operator raft recover' on a server that has the data; this one then joins it"
    throw failure('agent.cannot-start', { reason })
  }
  const group = configuration.servers.length > 0 ? configuration : (snapshot?.configuration ?? configuration)
  if (!(await hasLeaderElsewhere(parts, group, listed))) return true
  await rm(file, { force: true })
  log.warn(
    'removed peers.json without applying it, because servers that it omits have a leader; stop whatever ' +
      'writes the file, or stop those servers first if you mean to continue without them',
  )
  return false
}

async function hasLeaderElsewhere(
  parts: RecoveryParts,
  group: Configuration,
  listed: Configuration,
): Promise<boolean> {
  const { config, nodeId, transport, clock } = parts
  const address = formatAddress({ host: config.advertiseHost, port: config.ports.server })
  // A copy at another address is meant to run separately, for example to read the files of a diverged server.
  if (!group.servers.some((server) => server.id === nodeId && server.address === address)) return false
  const omitted = group.servers.filter(({ id }) => !listed.servers.some((server) => server.id === id))
  const untilMs = clock.nowMs() + 2 * coreSettings({ multiplier: config.raftMultiplier }).electionMaxMs
  for (;;) {
    const reports = await Promise.all(
      omitted.map((server) => withTimeout(clock, answerMsMax, askPeer(transport, nodeId, server))),
    )
    if (reports.some((report) => report?.hasLeader)) return true
    // If this server has led until now, a majority needs a moment to elect another.
    const answers = (id: string): boolean => omitted.some((server, at) => server.id === id && reports[at])
    if (!canWork(group, answers) || clock.nowMs() >= untilMs) return false
    await new Promise<void>((resolve) => clock.after(askAgainMs, resolve))
  }
}
