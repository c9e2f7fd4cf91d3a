/** A server that stops on a signal notifies the leader, and keeps voting while the leader changes the group. */
import { apiCall } from '../../ports/request.ts'
import type { AgentLink } from '../../agent/link/index.ts'
import type { ServerDirectory } from '../../agent/membership/server-directory.ts'
import { publishTag, stoppingTag, type ServerMember } from '../../agent/membership/tags.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { formatAddress } from '../../base/address.ts'
import { handoverMsMax } from '../../domain/handover.ts'
import { withTimeout } from '../../base/timeout.ts'
import type { LanPool } from '../../ports/own-server.ts'
import type { RaftServer, Server } from '../../raft/index.ts'
import type { Autopilot } from './autopilot.ts'
import { resign } from './departure.ts'
import { statusChange } from './status-change.ts'
import { awaitedBeforeStop, type Awaited } from './stopping.ts'

export interface StopParts {
  readonly raft: RaftServer
  readonly servers: ServerDirectory
  readonly autopilot: Pick<Autopilot, 'settings'>
  readonly link: Pick<AgentLink, 'request' | 'wasRefused'>
  readonly clock: Clock
  readonly log: Logger
}

const lookEveryMs = 250
/** Longer than an election. */
const leaderlessMsMax = 5_000
const probeMsMax = 1_000

const purposes: Readonly<Record<Awaited, string>> = {
  successor: 'has given a new server its vote',
  removal: 'has removed this server',
  cleanup: 'has removed a failed server',
}

/** Resolves with true if this server may leave the gossip pool, because it has no vote that others need. */
export async function prepareStop(parts: StopParts, pool: LanPool, leaves: boolean): Promise<boolean> {
  const { raft, servers } = parts
  const { id: self } = raft.status()
  const voters = (): readonly Server[] => raft.status().configuration.servers.filter(({ voter }) => voter)
  const others = servers.alive().filter(({ id }) => id !== self)
  // Gossip may not have noticed a failure yet, after which an even number waits for `cleanup`.
  const mayWait = voters().length % 2 === 0 || awaited(parts, leaves, others) !== undefined
  // The leader grants a refused wish to leave later, when a replacement votes.
  if (mayWait || leaves) await announceStop(parts, pool, leaves ? 'leaves' : 'stays')
  if (mayWait) await voteWhileUseful(parts, leaves)
  return voters().length <= 1 || !voters().some(({ id }) => id === self)
}

/** Also tells the other servers directly, because this process may end before gossip has spread the tag. */
export async function announceStop(
  { raft, servers, clock }: StopParts,
  pool: LanPool,
  intent: 'stays' | 'leaves' | 'retires',
): Promise<void> {
  publishTag(pool, stoppingTag, intent)
  const names = servers.alive().flatMap(({ id, node }) => (id === raft.status().id ? [] : node))
  const addresses = pool
    .members()
    .filter(({ name }) => names.includes(name))
    .map(formatAddress)
  if (addresses.length > 0)
    await withTimeout(
      clock,
      probeMsMax,
      pool.join(addresses).catch(() => {}),
    )
}

async function voteWhileUseful(parts: StopParts, leaves: boolean): Promise<void> {
  const { raft, servers, clock, log } = parts
  const untilMs = clock.nowMs() + handoverMsMax
  let ledAtMs = clock.nowMs()
  let lastLogged: Awaited | undefined
  const answered = new Set<string>()
  while (clock.nowMs() < Math.min(untilMs, ledAtMs + leaderlessMsMax)) {
    const { running, silent } = await probeOthers(parts)
    // Servers that fall silent during the wait may only be cut off for a moment, and still need this vote.
    if (awaited(parts, leaves, running)) answered.clear()
    for (const { id } of running) answered.add(id)
    const others = servers.alive().filter(({ id }) => answered.has(id))
    const next = awaited(parts, leaves, others)
    // If this server is the one that is cut off, it cannot tell yet whether the others need its vote.
    const mayBeCutOff = silent.length > 0 && !reachesLeader(raft, running)
    if (!next && !mayBeCutOff) return
    if (next && next !== lastLogged)
      log.info(`voting for up to ${handoverMsMax / 1_000} s, until the leader ${purposes[next]}`)
    lastLogged = next
    // A leader never removes itself.
    if (next === 'removal') await resign(raft, servers, log)
    await statusChange(parts, { limitMs: lookEveryMs })
    if (raft.status().leader !== undefined) ledAtMs = clock.nowMs()
  }
}

function reachesLeader(raft: RaftServer, running: readonly ServerMember[]): boolean {
  const { id: self, leader } = raft.status()
  return running.some(({ id }) => id === leader || leader === self)
}

function awaited(parts: StopParts, leaves: boolean, others: readonly ServerMember[]): Awaited | undefined {
  const { id: self, configuration } = parts.raft.status()
  const { cleanupDeadServers } = parts.autopilot.settings
  return awaitedBeforeStop({ self, leaves, configuration, others, cleanupDeadServers })
}

/** A host refuses the connection to a server that has stopped. Silence, or a missing route, proves nothing. */
type Probed = 'running' | 'silent' | 'stopped'

/** Gossip takes seconds to notice that a server has stopped, and a rollout may be faster. */
async function probeOthers(parts: StopParts): Promise<Record<'running' | 'silent', ServerMember[]>> {
  const { raft, servers, link, clock } = parts
  const probe = async ({ address }: ServerMember): Promise<Probed> => {
    const request = apiCall('GET /v1/status/peers', { query: { stale: true } })
    const result = await withTimeout(clock, probeMsMax, link.request(address, request)).then(
      (reply): Probed => (reply ? 'running' : 'silent'),
      (): Probed => (link.wasRefused(address) ? 'stopped' : 'silent'),
    )
    request.cancellation.cancel()
    return result
  }
  const others = servers.alive().filter(({ id }) => id !== raft.status().id)
  const results = await Promise.all(others.map(probe))
  const those = (wanted: Probed): ServerMember[] =>
    others.flatMap(({ id }, at) => (results[at] === wanted && servers.byId(id)) || [])
  return { running: those('running'), silent: those('silent') }
}
