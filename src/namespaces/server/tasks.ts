/** The background work of a server for one namespace. */
import { SyncRequests } from '../../agent/membership/sync-requests.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import { boundTo } from '../../ports/request.ts'
import { expiryTasks, gossipTasks, whileLeader } from '../../server/leader/leader.ts'
import { TaskLoop } from '../../server/leader/task-loop.ts'
import type { ServerTasks, SharedTaskParts } from '../../server/tasks.ts'
import type { VersionLimits } from '../../state/index.ts'
import type { Scope } from '../scope.ts'
import { membersIn } from './members.ts'
import type { NamespaceRegistry } from './registry.ts'

interface TaskParts extends SharedTaskParts {
  readonly registry: NamespaceRegistry
  readonly scope: Scope
  readonly versionLimits: VersionLimits
}

export function startNamespaceTasks(
  { leader, cluster, registry, scope, versionLimits }: TaskParts,
  features: readonly ServerTasks[],
): Stop {
  const log = scope.tools.log.child({ area: 'server' })
  const loop = new TaskLoop({ state: registry.state, clock: leader.clock, log })
  scope.conditions.add(() => loop.conditions())
  const parts = { ...leader, registry, sessions: registry.sessions, repeat: loop.repeat, log }
  const ask = boundTo(registry.namespace, cluster.ask)
  return stopAll([
    ...features.map((feature) => feature.whileServer?.({ ...cluster, ask })),
    whileLeader(leader.raft, registry.state, [
      ...expiryTasks(parts),
      ...gossipTasks(parts, versionLimits, membersIn(registry, leader.members)),
      () => stopAll(features.map((feature) => feature.whileLeader?.(loop.repeat))),
    ]),
  ])
}

/**
 * Asks the hosts of a deleted or restored namespace to sync. If the name is created again soon, an idle agent
 * would otherwise not notice that its instances are missing until its next periodic sync. And a backup may have
 * instances of an agent that no longer syncs there at all, which would look healthy until then. The
 * requests end after their last attempt, or when the server stops its pacer.
 */
export function notifyHosts(
  { leader }: SharedTaskParts,
  { registry, scope }: Pick<TaskParts, 'registry' | 'scope'>,
): void {
  if (leader.raft.status().role !== 'leader') return
  const pool = membersIn(registry, leader.pool)
  const { syncRequestPacer: pacer, clock } = leader
  const requests = new SyncRequests({ pool, pacer, clock, log: scope.tools.log })
  for (const { name, status } of pool.members()) if (status === 'alive') requests.add(name)
}
