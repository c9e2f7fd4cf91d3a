/**
 * Every instance shows all checks of its node, so responses grow with the product of the two. A few thousand of each fit any quota, but a
 * single read of them would take gigabytes.
 */
import type { Catalog } from '../catalog/catalog.ts'
import type { Command, RegisterCommand } from '../commands/command.ts'
import type { Operation } from '../commands/operations.ts'
import { foldCase } from '../topics.ts'
import { isStoring } from './growth.ts'

/** For example, 16,384 services on a node with 16 checks of its own. */
const pairsMax = 262_144
/** A node must always be able to fail, and to enter maintenance mode. */
const builtInChecks: ReadonlySet<string> = new Set(['serfHealth', '_node_maintenance'])

interface Additions {
  readonly node: string
  readonly serviceIds: readonly string[]
  readonly checks: RegisterCommand['checks']
}

/** Returns why the command adds too much to a node, or undefined. Changes of existing records always pass. */
export function nodeLimitErrorOf(catalog: Catalog, command: Command): string | undefined {
  if (command.type === 'register' || command.type === 'register-as-sent') {
    const { node, service, checks } = command
    return excessOf(catalog, { node: node.name, serviceIds: service ? [service.id] : [], checks })
  }
  if (command.type !== 'transaction') return undefined
  for (const additions of additionsOf(command.operations)) {
    const excess = excessOf(catalog, additions)
    if (excess !== undefined) return excess
  }
  return undefined
}

function additionsOf(operations: readonly Operation[]): readonly Additions[] {
  const onNodes = operations.filter((each) => each.on === 'service' || each.on === 'check').filter(isStoring)
  return Array.from(
    Map.groupBy(onNodes, ({ node }) => foldCase(node)),
    ([node, group]) => ({
      node,
      serviceIds: group.flatMap((each) => (each.on === 'service' ? each.service.id : [])),
      checks: group.flatMap((each) => (each.on === 'check' ? each.check : [])),
    }),
  )
}

function excessOf(catalog: Catalog, { node, serviceIds, checks }: Additions): string | undefined {
  const host = catalog.host(node)
  const [oldServices, oldChecks] = [host?.serviceCount ?? 0, host?.nodeCheckCount ?? 0]
  if ((oldServices + serviceIds.length) * (oldChecks + checks.length) <= pairsMax) return undefined
  const newServices = serviceIds.filter((id) => !host?.instance(id)).length
  const newChecks = checks.filter(
    ({ id, serviceId }) => serviceId === '' && host?.check(id)?.serviceId !== '' && !builtInChecks.has(id),
  ).length
  const [services, nodeChecks] = [oldServices + newServices, oldChecks + newChecks]
  if (newServices + newChecks === 0 || services * nodeChecks <= pairsMax) return undefined
  return (
    `node ${JSON.stringify(node)} would have ${services} services and ${nodeChecks} checks of its own, which each ` +
    `instance repeats; their product may be at most ${pairsMax}. Give the checks a ServiceID, or use several nodes`
  )
}
