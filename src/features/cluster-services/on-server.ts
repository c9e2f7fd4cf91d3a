/** Assembles cluster services on a server that has them enabled. */
import { serverOf } from '../../agent/membership/tags.ts'
import type { BoundRoute } from '../../api/routing/route.ts'
import { failure } from '../../base/failure.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import type { ApiHandler } from '../../ports/request.ts'
import type { ClusterPorts } from '../../server/tasks.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { agentReads } from './agent-reads.ts'
import { agentWrites } from './agent-writes.ts'
import { Coordinator } from './checks/coordinator.ts'
import { Heartbeats } from './checks/heartbeats.ts'
import { JobBoard } from './checks/job-board.ts'
import { Prober } from './checks/prober.ts'
import * as proberApi from './checks/prober-handlers.ts'
import { StatusWriter } from './checks/status-writer.ts'
import { keepTidy } from './checks/tidying.ts'
import { guardOf } from './guard.ts'
import { viewOf } from './instances.ts'
import { leaderHandlers } from './leader-handlers.ts'
import { ClusterOwner, type Leading } from './owner.ts'
import { ownAddresses } from './placement.ts'
import { proberRoutes } from './routes.ts'
import { instanceTable, level } from './tables.ts'

export function open(
  { config, tools, conditions, registry }: ServerPorts,
  networks: readonly string[],
): FeatureOnServer {
  const { clock, random, metrics } = tools
  const { nodeName, checks: settings } = config
  const log = tools.log.child({ area: 'cluster-services' })
  const view = viewOf(registry.state)
  const guard = guardOf(networks)
  const board = new JobBoard(registry.state, clock)
  let cluster: ClusterPorts | undefined
  let current: Leading | undefined
  const leading = (): Leading => {
    if (!current) throw failure('raft.not-leader')
    return current
  }
  const ask: ApiHandler = (request) => (cluster as ClusterPorts).ask(request)
  const hasOldServer = (): boolean =>
    (cluster?.pool.members() ?? [])
      .map(serverOf)
      .some((each) => each && each.status !== 'left' && each.formatLevel < level)
  const prober = new Prober({ registry, board, ask, guard, nodeName, settings, clock, random })
  conditions.add(() => prober.conditions())
  metrics.gauge('cluster_services.instances', () => view.rows(instanceTable).size)
  metrics.gauge('cluster_services.probes', () => prober.size)

  const lead = (): Stop => {
    const writer = new StatusWriter({ registry, settings, log, metrics })
    const heartbeats = new Heartbeats({ state: registry.state, board, writer, settings, clock, metrics })
    current = { heartbeats, coordinator: new Coordinator({ registry, board, writer, clock }) }
    return stopAll([
      heartbeats.start(),
      keepTidy({ registry, board, clock, log }),
      () => (current = undefined),
    ])
  }
  const proberHandlers = proberRoutes.map((route): BoundRoute => [
    route,
    (call) => route.handler(proberApi)(leading().coordinator, call),
  ])
  const reader = new ClusterOwner({ registry, log, guard, leading, host: '-', requireWrite() {} })
  return {
    handlers: () => [
      ...leaderHandlers({ registry, clock, log, nodeName, guard, leading, hasOldServer }),
      ...proberHandlers,
    ],
    agentHandlers: (core) => [
      ...agentReads({ registry, view, owner: reader }, core),
      ...agentWrites({ view, guard, isOwn: ownAddresses(config), ask, log }, core),
    ],
    whileServer(ports) {
      cluster = ports
      return stopAll([prober.start(), board.start()])
    },
    whileLeader: lead,
  }
}
