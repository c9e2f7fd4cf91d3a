/** What the seed of CI must meet. Each is a rule about a step and the world before it. */
import { apply, firstWorld, instancesOf, isRefused, type Operation, type World } from '../spec/peering.ts'
import { isHostExported, type PeeringPlan } from './plan.ts'

const hasSharedImports = (world: World): boolean =>
  world.sharedNames.some((name) => instancesOf(world, name, 'plain').length > 0)

const hidesNamesake = (world: World): boolean =>
  world.sharedNames.some((name) => instancesOf(world, name, 'local').length > 0)

const hasListedImports = (world: World): boolean =>
  world.listedNames.some((name) => instancesOf(world, name, 'list').length > 0)

export const situations: Readonly<Record<string, (before: World, operation: Operation) => boolean>> = {
  'a shared name hides a namesake without servers': (world) =>
    !world.hasServers && hasSharedImports(world) && hidesNamesake(world),
  'a shared name has only critical imports, and a usable namesake': (world) =>
    world.sharedNames.some((name) => {
      const [imports, locals] = [instancesOf(world, name, 'plain'), instancesOf(world, name, 'local')]
      const isCritical = ({ status }: { status: string }): boolean => status === 'critical'
      return imports.length > 0 && imports.every(isCritical) && !locals.every(isCritical)
    }),
  'an export is withdrawn under a shared name': (world, operation) =>
    operation.type === 'export' && hasSharedImports(world) && !hasSharedImports(apply(world, operation)),
  'a peering is deleted under a shared name': (world, { type }) =>
    type === 'delete-peering' && hasSharedImports(world),
  'sharing ends': (world, operation) =>
    operation.type === 'share' && hasSharedImports(world) && !hasSharedImports(apply(world, operation)),
  'sharing is refused': (world, operation) => operation.type === 'share' && isRefused(world, operation),
  'a listed name hides a namesake without servers': (world) =>
    !world.hasServers && hasListedImports(world) && hidesNamesake(world),
  'a listed name leaves the lists': (world, operation) =>
    hasListedImports(world) && !hasListedImports(apply(world, operation)),
  'an exported host dies': (world, { type }) => type === 'host-dies' && isHostExported(world),
  'an exported host returns': (world, { type }) => type === 'host-returns' && isHostExported(world),
  'an exported host changes its address': (world, { type }) => type === 'move-host' && isHostExported(world),
}

export function situationsIn({ steps }: PeeringPlan): string[] {
  const met = new Set<string>()
  let world = firstWorld
  for (const { operation } of steps) {
    for (const [name, isMet] of Object.entries(situations)) if (isMet(world, operation)) met.add(name)
    world = apply(world, operation)
  }
  return Object.keys(situations).filter((name) => met.has(name))
}
