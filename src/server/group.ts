/** This server's Raft node, with the parts that watch and change its group. */
import type { Shutdown } from '../base/shutdown.ts'
import type { RaftServer } from '../raft/index.ts'
import { Autopilot } from './raft-group/autopilot.ts'
import { DivergedFiles } from './raft-group/diverged-files.ts'
import { FormatLevels } from './raft-group/format-levels.ts'
import { joinRaft, type RaftNodeParts } from './raft-group/join-raft.ts'
import { measureGroup, measureRaft } from './raft-group/raft-metrics.ts'
import { Timeline } from './raft-group/timeline.ts'

export interface RaftGroup {
  readonly raft: RaftServer
  readonly levels: FormatLevels
  readonly autopilot: Autopilot
  readonly timeline: Timeline
  /** Undefined without a data directory. */
  readonly diverged: DivergedFiles | undefined
}

export async function openGroup(parts: RaftNodeParts, shutdown: Shutdown): Promise<RaftGroup> {
  const { config, state } = parts
  const { clock, metrics } = parts.tools
  const { servers } = parts.network
  const log = parts.tools.log.child({ area: 'server' })
  const timeline = new Timeline(clock)
  const diverged = config.dataDir === undefined ? undefined : new DivergedFiles(config.dataDir, parts.nodeId)
  const raft = await joinRaft(parts, timeline, diverged)
  shutdown.push(() => raft.stop(), measureRaft(raft, { metrics, clock }), timeline.follow(raft))
  const levels = new FormatLevels({ raft, state, servers, clock, log })
  const autopilot = new Autopilot({ raft, state, servers, levels, clock, log }, config.autopilot)
  measureGroup(autopilot, { raft, metrics })
  return { raft, levels, autopilot, timeline, diverged }
}
