/** Compares an agent's inventory with its node in the catalog. Pure. */
import { gates } from '../../base/format-level.ts'
import { wiped, type Inventory, type NodeStanding } from '../../ports/agent-sync.ts'
import { serfHealth } from '../../state/catalog/serf-health.ts'
import { levelOf, type Command, type ServiceRecord, type StateReader } from '../../state/index.ts'

export function instancesOn(state: StateReader, node: string): readonly ServiceRecord[] {
  const { services = [] } = state.registeredNode(node).run().value ?? {}
  return services.filter(({ id }) => id !== 'consul')
}

export function standingOf(state: StateReader, node: string): NodeStanding {
  if (state.catalog.check(node, serfHealth)?.status === 'critical') return 'failed'
  return instancesOn(state, node).length > 0 ? 'serving' : 'unlisted'
}

type Entry = Pick<ServiceRecord, 'id' | 'isOwned'>

/**
 * Marks what the agent lists, and removes the marked entries that it does not. Others may have registered the unmarked ones, so those are
 * removed only from a reinstalled host. Below `gates.ownership`, nothing is marked, so any restart after a failure removes unlisted instances.
 */
export function inventoryCommands(
  state: StateReader,
  node: string,
  { serviceIds, checkIds, hasLostData, isFirst }: Inventory,
  { isReplaced }: { readonly isReplaced: boolean },
): readonly Command[] {
  const isFailed = standingOf(state, node) === 'failed'
  const hasMarks = state.formatLevel >= gates.ownership
  const isReinstalled = isReplaced || (isFailed && hasLostData)
  const losesUnmarked = isReinstalled || (isFailed && isFirst && !hasMarks)
  const services = sortOut(instancesOn(state, node), new Set(serviceIds), losesUnmarked)
  const gone = new Set(services.stale)
  const stored = state.registeredChecks(node).run().value
  const checks = sortOut(
    stored.filter(({ id, serviceId }) => id !== serfHealth && !gone.has(serviceId)),
    new Set(checkIds),
    isReinstalled,
  )
  // Unless their node has failed, lost instances would appear to have stopped normally.
  const needsCause =
    (hasLostData || isReplaced) && !isFailed && state.formatLevel >= levelOf('deregister-with-cause')
  const removal = needsCause
    ? ({ type: 'deregister-with-cause', ending: wiped } as const)
    : ({ type: 'deregister' } as const)
  const commands: Command[] = [
    ...services.stale.map((serviceId) => ({ ...removal, node, serviceId, checkId: '' })),
    ...checks.stale.map((checkId) => ({ type: 'deregister' as const, node, serviceId: '', checkId })),
  ]
  if (hasMarks && services.unmarked.length + checks.unmarked.length > 0)
    commands.push({ type: 'claim-entries', node, serviceIds: services.unmarked, checkIds: checks.unmarked })
  return commands
}

function sortOut(
  entries: readonly Entry[],
  listed: ReadonlySet<string>,
  losesUnmarked: boolean,
): Readonly<Record<'unmarked' | 'stale', readonly string[]>> {
  return {
    unmarked: entries.flatMap(({ id, isOwned }) => (listed.has(id) && !isOwned ? id : [])),
    stale: entries.flatMap(({ id, isOwned }) => (!listed.has(id) && (isOwned || losesUnmarked) ? id : [])),
  }
}
