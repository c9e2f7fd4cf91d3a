/** Assembles cluster services on a server that has them enabled. */
import { countConditions } from '../../api/count-limit.ts'
import type { BoundRoute } from '../../api/routing/route.ts'
import type { Condition } from '../../domain/condition.ts'
import { failure } from '../../base/failure.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import type { ApiHandler } from '../../ports/request.ts'
import type { Tools } from '../../ports/tools.ts'
import type { Repeat } from '../../server/leader/task-loop.ts'
import type { ClusterPorts } from '../../server/tasks.ts'
import type { CheckRecord } from '../../state/records.ts'
import { settingsOf } from '../../config/feature-settings.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { agentReads } from './agent-reads.ts'
import { agentWrites } from './agent-writes.ts'
import { Coordinator } from './checks/coordinator.ts'
import { abandonedConditions } from './checks/external.ts'
import { Heartbeats } from './checks/heartbeats.ts'
import { JobBoard } from './checks/job-board.ts'
import { Prober } from './checks/prober.ts'
import * as proberApi from './checks/prober-handlers.ts'
import { StatusWriter } from './checks/status-writer.ts'
import { keepClean } from './checks/cleanup.ts'
import { forgetOldInstances } from './expired-instances.ts'
import { FormerOwners } from './former-owners.ts'
import { guardOf } from './guard.ts'
import { viewOf } from './instances.ts'
import { leaderHandlers } from './leader-handlers.ts'
import { ClusterOwner, type Leading } from './owner.ts'
import { ownAddresses } from './placement.ts'
import { checksMax } from './registration.ts'
import { proberRoutes } from './routes.ts'
import { sessionHandlers } from './sessions.ts'
import { clusterServicesSettings } from './settings.ts'
import { checkTable, instanceTable, type View } from './tables.ts'

export function open(
  { config, tools, conditions, registry, namespaces }: ServerPorts,
  networks: readonly string[],
): FeatureOnServer {
  const { clock, random, metrics } = tools
  const { nodeName, checks: settings } = config
  const log = tools.log.child({ area: 'cluster-services' })
  const view = viewOf(registry.state)
  const guard = guardOf(networks)
  const board = new JobBoard(
    registry.state,
    clock,
    settingsOf(config, clusterServicesSettings).externalNodeMeta,
  )
  const isOwn = ownAddresses(config)
  const isStarting = (check: CheckRecord): boolean => board.isStarting(check)
  let cluster: ClusterPorts | undefined
  let current: Leading | undefined
  const leading = (): Leading => {
    if (!current) throw failure('raft.not-leader')
    return current
  }
  const ask: ApiHandler = (request) => (cluster as ClusterPorts).ask(request)
  const prober = new Prober({ registry, board, ask, guard, nodeName, settings, clock, random, metrics })
  conditions.add(() => [...prober.conditions(), ...(current ? leaderConditions(current, board, view) : [])])
  metrics.gauge('cluster_services.instances', () => view.rows(instanceTable).size)
  metrics.gauge('cluster_services.probes', () => prober.size)

  const lead = (repeat: Repeat): Stop => {
    const { stop, ...parts } = startLeading({ registry, board, settings, clock, log, metrics }, repeat)
    current = parts
    return stopAll([stop, () => (current = undefined)])
  }
  const proberHandlers = proberRoutes.map((route): BoundRoute => [
    route,
    (call) => route.handler(proberApi)(leading().coordinator, call),
  ])
  const noWrites = { requireWrite() {}, checksMaxFor: () => 0, host: undefined, caller: '' }
  const reader = new ClusterOwner({ registry, log, guard, leading, isStarting, ...noWrites })
  return {
    handlers: (core) => [
      ...sessionHandlers(view, viewOf(namespaces.root.state), core),
      ...leaderHandlers({ registry, clock, log, nodeName, guard, leading, isStarting }),
      ...proberHandlers,
    ],
    agentHandlers: (core) => [
      ...agentReads({ registry, view, isOwn, owner: reader }, core),
      ...agentWrites({ view, namespaces, guard, isOwn, ask, log }, core),
    ],
    whileServer(ports) {
      cluster = ports
      return stopAll([prober.start(), board.start()])
    },
    whileLeader: lead,
  }
}

interface LeadingParts extends Pick<Tools, 'clock' | 'log' | 'metrics'> {
  readonly registry: ServerPorts['registry']
  readonly board: JobBoard
  readonly settings: ServerPorts['config']['checks']
}

function startLeading(parts: LeadingParts, repeat: Repeat): Leading & { readonly stop: Stop } {
  const { registry, clock, board } = parts
  const writer = new StatusWriter(parts)
  const heartbeats = new Heartbeats({ ...parts, state: registry.state, writer })
  const formerOwners = new FormerOwners(registry, clock)
  const stop = stopAll(
    [heartbeats.task(), formerOwners.task(), forgetOldInstances(registry), keepClean(parts)].map(repeat),
  )
  return { board, heartbeats, coordinator: new Coordinator({ ...parts, writer }), formerOwners, stop }
}

function leaderConditions({ coordinator }: Leading, board: JobBoard, view: View): readonly Condition[] {
  const count = { what: 'checks of cluster services', count: view.rows(checkTable).size, limit: checksMax }
  return [
    ...coordinator.conditions(),
    ...abandonedConditions(board.abandoned, board.marker),
    ...countConditions('many-cluster-checks', { ...count, remedy: 'run agents on some of the hosts' }),
  ]
}
