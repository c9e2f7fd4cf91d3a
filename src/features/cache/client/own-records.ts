/** What this agent knows of its own node without any server. */
import { isMaintenanceId } from '../../../base/rules/check-ids.ts'
import type { Instance, Node } from '../../../dns/directory/directory.ts'
import type { LocalAgent } from '../../../ports/local-services.ts'
import type { ServiceInstance } from '../../../state/records.ts'
import { foldCase } from '../../../state/topics.ts'

export interface OwnRecords {
  readonly node: Node
  readonly local: Pick<LocalAgent, 'services' | 'checks'>
}

/**
 * Brings the instances of this node up to date, in a list that no server confirms. Those that the list has keep what
 * the catalog says about them, apart from the results of this agent's checks.
 */
export function withOwnInstances(
  listed: readonly ServiceInstance[],
  name: string,
  { node, local }: OwnRecords,
): readonly Instance[] {
  const services = [...local.services().values()].filter((service) => foldCase(service.name) === name)
  if (services.length === 0) return listed
  const checks = local.checks()
  const isHere = (instance: ServiceInstance): boolean => foldCase(instance.node.name) === foldCase(node.name)
  const own = services.map((service): Instance => {
    const known = listed.find((instance) => isHere(instance) && instance.service.id === service.id)
    const ownChecks = [...checks.values()].filter(
      ({ serviceId }) => serviceId === '' || serviceId === service.id,
    )
    // This node is alive, whatever the servers last thought.
    const otherChecks = known?.checks.filter(({ id }) => !checks.has(id) && id !== 'serfHealth') ?? []
    // Maintenance ends the protection of an instance.
    const kept = ownChecks.some(({ id }) => isMaintenanceId(id)) ? undefined : known
    return { ...kept, node, service: known?.service ?? service, checks: [...ownChecks, ...otherChecks] }
  })
  const ids = new Set(services.map(({ id }) => id))
  return [...listed.filter((instance) => !isHere(instance) || !ids.has(instance.service.id)), ...own]
}
