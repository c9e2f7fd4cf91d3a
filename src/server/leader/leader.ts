/** What a server does while it leads, besides replication. */
import type { Clock } from '../../base/clock.ts'
import { floorLevel } from '../../domain/format-level.ts'
import type { Logger } from '../../base/logger.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import type { GossipPool } from '../../gossip/index.ts'
import type { RaftServer } from '../../raft/index.ts'
import { formatLevelTopic, metadataTopic, type StateReader, type VersionLimits } from '../../state/index.ts'
import type { SyncRequestPacer } from '../../agent/membership/sync-request-pacer.ts'
import { announceLeader } from '../../agent/membership/user-events.ts'
import type { Autopilot } from '../raft-group/autopilot.ts'
import type { ServerRegistry } from '../registry.ts'
import { foundCluster } from './founding.ts'
import { expireKeys } from './key-expiry.ts'
import { inPasses, onChange, type PassParts } from './passes.ts'
import { reapTombstones } from './reaper.ts'
import { CatalogReconciler, type CatalogMembers } from './reconcile.ts'
import type { SessionKeeper } from './session-keeper.ts'
import type { Repeat } from './task-loop.ts'
import { limitVersions } from './version-limits.ts'
import type { WriteBudget } from './write-budget.ts'

/** Starts when this server has become the leader, has applied its log, and has raised old data to the floor. */
export type LeaderDuty = () => Stop

/** Starts the tasks at each election that this server wins, and stops them when it no longer leads. */
export function whileLeader(
  raft: Pick<RaftServer, 'status' | 'onStatus'>,
  state: StateReader,
  tasks: readonly LeaderDuty[],
): Stop {
  let isLeading = false
  let stopTasks: Stop | undefined
  const update = (): void => {
    const { role, ready } = raft.status()
    if (isLeading === (role === 'leader' && ready && state.formatLevel >= floorLevel)) return
    isLeading = !isLeading
    stopTasks?.()
    stopTasks = isLeading ? stopAll(tasks.map((start) => start())) : undefined
  }
  const unsubscribe = stopAll([raft.onStatus(update), onChange(state, [formatLevelTopic], update)])
  update()
  return stopAll([() => stopTasks?.(), unsubscribe])
}

export interface LeaderParts {
  readonly raft: RaftServer
  readonly registry: ServerRegistry
  readonly autopilot: Autopilot
  readonly sessions: SessionKeeper
  readonly pool: GossipPool
  /** Those of the pool that belong into the catalog. */
  readonly members: CatalogMembers
  /** All namespaces of a server share these two. */
  readonly writeBudget: WriteBudget
  readonly syncRequestPacer: SyncRequestPacer
  readonly expectsAgents: () => boolean
  readonly isGossipReliable: () => boolean
  readonly repeat: Repeat
  readonly clock: Clock
  readonly log: Logger
}

interface LeaderSettings {
  /** Whether servers issue certificates to clients. */
  readonly issuesCertificates: boolean
  /** How many key versions this server is configured to retain. */
  readonly versionLimits: VersionLimits
}

/** The core's leader tasks, apart from autopilot. Features add their own. */
export function coreLeaderTasks(
  parts: LeaderParts,
  { issuesCertificates, versionLimits }: LeaderSettings,
): readonly LeaderDuty[] {
  const { raft, registry, autopilot, pool, repeat, clock } = parts
  const passes: PassParts = { raft, state: registry.state, pool, clock }
  return [
    () => announceLeadership(registry.state, pool),
    ...expiryTasks(parts),
    () => repeat(inPasses(passes, foundCluster({ registry, autopilot }, { issuesCertificates }))),
    ...gossipTasks(parts, versionLimits, parts.members),
  ]
}

/** Each namespace has these. */
export function expiryTasks({ registry, sessions, repeat, clock }: LeaderParts): readonly LeaderDuty[] {
  return [
    () => repeat(reapTombstones({ registry, clock })),
    () => repeat(sessions.task()),
    () => repeat(expireKeys({ registry, clock })),
  ]
}

/** Each namespace has these too. `members` are those that belong into its catalog. */
export function gossipTasks(
  parts: LeaderParts,
  versionLimits: VersionLimits,
  members: CatalogMembers,
): readonly LeaderDuty[] {
  const { raft, registry, pool, repeat, clock } = parts
  const passes: PassParts = { raft, state: registry.state, pool, clock }
  return [
    () => repeat(inPasses(passes, limitVersions({ registry, pool }, versionLimits))),
    () => repeat(inPasses({ ...passes, pool: members }, new CatalogReconciler({ ...parts, pool: members }))),
  ]
}

/** Makes all agents compare their services with the catalog: now, and after a restore, which brings back old ones. */
function announceLeadership(state: StateReader, pool: GossipPool): Stop {
  announceLeader(pool)
  // Each key of the metadata is written once, so later changes can only come from a restored snapshot.
  return onChange(state, [metadataTopic], () => announceLeader(pool, { hasNewState: true }))
}
