/**
 * Compares an agent's *inventory*, the IDs of all its services and checks, with its node in the catalog.
 * Pure.
 *
 * An agent removes the leftovers that it reads in the catalog. But its token may hide some, such as an
 * instance that a restore has revived, which would then stay healthy for good. So the leader, which sees
 * everything, removes what the agent *owns* and no longer lists. An agent owns what it has written or listed.
 */
import { markKindOf } from '../../domain/marks.ts'
import { wiped, type Inventory, type NodeStanding } from '../../ports/agent-sync.ts'
import { isAgentsNode, type AgentIdentity } from '../../state/catalog/agent-nodes.ts'
import { serfHealth } from '../../state/catalog/serf-health.ts'
import type { Command, ServiceRecord, StateReader } from '../../state/index.ts'

/** Without the service `consul`, which the leader registers for servers, and no agent lists. */
export function instancesOn(state: StateReader, node: string): readonly ServiceRecord[] {
  const { services = [] } = state.registeredNode(node).run().value ?? {}
  return services.filter(({ id }) => id !== 'consul')
}

/**
 * Whether an external node, which is another host, has this agent's name. The agent would give its services a
 * wrong address, and then remove them as leftovers. A node at the agent's own address, or without services,
 * was only registered before its agent started.
 */
export function isNameTaken(state: StateReader, name: string, agent: AgentIdentity): boolean {
  const stored = state.catalog.nodeRecord(name)
  if (!stored || stored.address === agent.address || (stored.id !== '' && stored.id === agent.id))
    return false
  return !isAgentsNode(state.catalog, name, agent) && instancesOn(state, name).length > 0
}

/** Whether gossip has lost the node, and it has not returned yet. */
export const isFailed = (state: StateReader, node: string): boolean =>
  state.catalog.check(node, serfHealth)?.status === 'critical'

/** The IDs of the instances that have not returned with their node. */
export function unconfirmedOn(state: StateReader, node: string): readonly string[] {
  const checks = state.registeredChecks(node).run().value
  return checks.flatMap((check) => (markKindOf(check) === 'unconfirmed' ? check.serviceId : []))
}

/** Whether the node's instances get traffic. */
export function standingOf(state: StateReader, node: string): NodeStanding {
  if (isFailed(state, node) || unconfirmedOn(state, node).length > 0) return 'failed'
  return instancesOn(state, node).length > 0 ? 'serving' : 'unlisted'
}

type Entry = Pick<ServiceRecord, 'id' | 'isOwned'>

/**
 * Claims what the agent lists, and removes the owned entries that it does not. Others may have registered the
 * unowned ones, so those normally stay. `isReplaced`: the entries were written under another node ID.
 */
export function inventoryCommands(
  state: StateReader,
  node: string,
  { serviceIds, checkIds, hasLostData }: Inventory,
  { isReplaced }: { readonly isReplaced: boolean },
): readonly Command[] {
  const hasFailed = isFailed(state, node)
  // Nothing of a reinstalled host's predecessor runs any more. An empty data directory alone does not prove
  // that, because it also follows a move from Consul.
  const isReinstalled = isReplaced || (hasFailed && hasLostData)
  const services = sortOut(instancesOn(state, node), new Set(serviceIds), isReinstalled)
  const gone = new Set(services.stale)
  const stored = state.registeredChecks(node).run().value
  const checks = sortOut(
    // `serfHealth` and the marks belong to the leader, and a removed service takes its checks with it.
    stored.filter((check) => check.id !== serfHealth && !markKindOf(check) && !gone.has(check.serviceId)),
    new Set(checkIds),
    isReinstalled,
  )
  // Instances that were lost with the data directory should count as failed. The history infers that if their
  // node has failed. Otherwise they would appear to have stopped normally, so the removal says why.
  const needsCause = (hasLostData || isReplaced) && !hasFailed
  const removal = needsCause
    ? ({ type: 'deregister-with-cause', ending: wiped } as const)
    : ({ type: 'deregister' } as const)
  const commands: Command[] = [
    ...services.stale.map((serviceId) => ({ ...removal, node, serviceId, checkId: '' })),
    ...checks.stale.map((checkId) => ({ type: 'deregister' as const, node, serviceId: '', checkId })),
  ]
  if (services.unowned.length + checks.unowned.length > 0)
    commands.push({ type: 'claim-entries', node, serviceIds: services.unowned, checkIds: checks.unowned })
  return commands
}

/** `unowned`: listed entries that the agent has yet to claim. `stale`: entries to remove. */
function sortOut(
  entries: readonly Entry[],
  listed: ReadonlySet<string>,
  losesUnowned: boolean,
): Readonly<Record<'unowned' | 'stale', readonly string[]>> {
  return {
    unowned: entries.flatMap(({ id, isOwned }) => (listed.has(id) && !isOwned ? id : [])),
    stale: entries.flatMap(({ id, isOwned }) => (!listed.has(id) && (isOwned || losesUnowned) ? id : [])),
  }
}
