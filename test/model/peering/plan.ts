/** The steps of a run with a peering, from its seed alone. */
import { Dice } from '../run/dice.ts'
import type { Plan, Step } from '../run/topic.ts'
import {
  apply,
  firstWorld,
  hostAddresses,
  isLinked,
  portOf,
  services,
  type Operation,
  type Place,
  type World,
} from '../spec/peering.ts'

export type PeeringPlan = Plan<Step<Operation>>

/** Besides those of the external host, and listings. */
const stepsPerRun = 45

export function planOf(seed: number, hasAccessControl: boolean): PeeringPlan {
  const dice = new Dice(seed)
  // The external host and listings have dice of their own, so that a seed keeps its other steps.
  const hostDice = new Dice(seed + 1)
  const listDice = new Dice(seed + 2)
  const steps: Step<Operation>[] = []
  let world = firstWorld
  const add = (operation: Operation): void => {
    steps.push({ operation, isQuiet: true })
    world = apply(world, operation)
  }
  for (let count = 0; count < stepsPerRun;) {
    const operation = draw(dice, world)
    if (!isPossible(world, operation) || (operation.type === 'permit' && !hasAccessControl)) continue
    add(operation)
    count++
    while (world.hasServers && hostDice.chance(isHostExported(world) ? 0.55 : 0.08))
      add(drawForHost(hostDice, world))
    const listing = {
      type: 'list',
      names: listDice.chance(0.7) ? world.sharedNames : listDice.some(services, listDice.pick([0, 1])),
    } as const
    const isUnlisted = world.listedNames.length < world.sharedNames.length
    if (listDice.chance(isUnlisted ? 0.4 : 0.08) && isPossible(world, listing)) add(listing)
  }
  return { seed, hasAccessControl, steps }
}

/** Or could be, if there is none. */
export function isHostExported(world: World): boolean {
  const { exports, externalHost } = world
  return (
    isLinked(world) && exports.some((name) => !externalHost || name === '*' || name === externalHost.service)
  )
}

function drawForHost(dice: Dice, { externalHost: host, exports }: World): Operation {
  if (!host) return { type: 'add-host', service: exports.find((name) => name !== '*') ?? dice.pick(services) }
  if (dice.chance(0.15)) return { type: 'remove-host' }
  if (dice.chance(0.6)) return { type: host.isAlive ? 'host-dies' : 'host-returns' }
  return { type: 'move-host', address: dice.pick(hostAddresses.filter((each) => each !== host.address)) }
}

function draw(dice: Dice, world: World): Operation {
  const side = dice.pick(['exporter', 'importer'])
  const names = dice.some(services, dice.pick([0, 1, 1, 2]))
  if (!world.hasServers && dice.chance(0.15)) return { type: 'start-servers' }
  if (!isLinked(world) && dice.chance(0.3)) return { type: 'peer' }
  if (dice.chance(world.exports.length === 0 ? 0.5 : 0.08))
    return { type: 'export', names: dice.chance(0.3) ? ['*'] : names }
  if (dice.chance(world.sharedNames.length === 0 ? 0.35 : 0.1)) return { type: 'share', names }
  if (dice.chance(0.07)) return { type: 'delete-peering', side }
  if (dice.chance(0.05)) return { type: 'permit', names }
  if (dice.chance(0.13)) return { type: dice.pick(['stop-servers', 'stop-servers', 'restart-leader']) }
  const place = { side, service: dice.pick(services), number: dice.pick([1, 2]) }
  const status = dice.pick(['passing', 'passing', 'warning', 'critical', 'critical'])
  if (!isRegistered(world, place)) return { type: 'register', ...place, status }
  // Local instances leave more often, or hardly any name could become shared.
  const leaves = dice.chance(side === 'importer' ? 0.7 : 0.2)
  return leaves ? { type: 'deregister', ...place } : { type: 'report', ...place, status }
}

export function possible({ steps }: PeeringPlan): Step<Operation>[] {
  let world = firstWorld
  return steps.filter(({ operation }) => {
    if (!isPossible(world, operation)) return false
    world = apply(world, operation)
    return true
  })
}

const isRegistered = ({ instances }: World, place: Place): boolean =>
  instances.some((each) => portOf(each) === portOf(place))

function isPossible(world: World, operation: Operation): boolean {
  switch (operation.type) {
    case 'register':
      return !isRegistered(world, operation)
    case 'report':
    case 'deregister':
      return isRegistered(world, operation)
    case 'add-host':
      return world.hasServers && !world.externalHost
    case 'move-host':
    case 'host-dies':
    case 'host-returns':
    case 'remove-host':
      return world.hasServers && world.externalHost !== undefined
    case 'start-servers':
      return !world.hasServers
    case 'peer':
      return world.hasServers && !isLinked(world)
    case 'export':
      return world.hasServers && world.halves.includes('exporter')
    case 'share':
    case 'list':
      return world.hasServers && world.halves.includes('importer')
    case 'delete-peering':
      return world.hasServers && world.halves.includes(operation.side)
    default:
      return world.hasServers
  }
}
