/** This server's Raft node, with the parts that watch and change its group. */
import { formatAddress } from '../base/address.ts'
import type { Shutdown } from '../base/shutdown.ts'
import type { RaftServer } from '../raft/index.ts'
import { Agreement } from './raft-group/agreement/agreement.ts'
import { Autopilot } from './raft-group/autopilot.ts'
import { ClockCheck, type ClockCheckParts } from './raft-group/clock-check.ts'
import { FormatLevels } from './raft-group/format-levels.ts'
import { joinRaft, type RaftNodeParts } from './raft-group/join-raft.ts'
import { LevelFloor } from './raft-group/level-floor.ts'
import { OldServers } from './raft-group/old-servers.ts'
import { measureGroup, measureRaft } from './raft-group/raft-metrics.ts'
import { Timeline } from './raft-group/timeline.ts'

export interface RaftGroup {
  readonly raft: RaftServer
  readonly levels: FormatLevels
  readonly floor: LevelFloor
  readonly oldServers: OldServers
  readonly autopilot: Autopilot
  readonly timeline: Timeline
  readonly agreement: Agreement
  readonly clocks: ClockCheck
  readonly ask: ClockCheckParts['ask']
}

export async function openGroup(parts: RaftNodeParts, shutdown: Shutdown): Promise<RaftGroup> {
  const { config, state } = parts
  const { clock, metrics } = parts.tools
  const { servers } = parts.network
  const log = parts.tools.log.child({ area: 'server' })
  const timeline = new Timeline(clock)
  const address = formatAddress({ host: config.advertiseHost, port: config.ports.server })
  const agreement = new Agreement({
    state,
    stores: parts.stores,
    servers,
    nodeName: config.nodeName,
    clock,
    log,
    address,
    foundsAlone: config.bootstrapExpect === 1,
    nodeId: parts.nodeId,
    dataDir: config.dataDir,
  })
  const oldServers = new OldServers({ state, servers, clock, log, onFatal: parts.onFatal })
  const raft = await joinRaft(parts, { timeline, agreement, admits: oldServers.admits })
  shutdown.push(() => raft.stop(), measureRaft(raft, { metrics, clock }), timeline.follow(raft))
  shutdown.push(() => agreement.stop())
  const ask = async (id: string, at: string) => agreement.peers?.ask(id, at)
  const clocks = new ClockCheck({ raft, ask, servers, clock, wallNowMs: Date.now })
  shutdown.push(() => clocks.stop())
  const floor = new LevelFloor({ raft, state, clock, log })
  shutdown.push(floor.start())
  const levels = new FormatLevels({ raft, state, servers, clock, log })
  const autopilot = new Autopilot(
    { raft, state, servers, levels, clock, log, yields: () => agreement.yields },
    config.autopilot,
  )
  measureGroup(autopilot, { raft, metrics })
  return { raft, levels, floor, oldServers, autopilot, timeline, agreement, clocks, ask }
}
