/** The way of a coordinate into the catalog. */
import { expect, test } from 'vitest'
import { reportCoordinate } from '../../src/agent/membership/coordinate-reports.ts'
import { CoordinateBatches } from '../../src/server/leader/coordinate-batches.ts'
import { silentLogger as log } from '../../src/base/logger.ts'
import type { GossipPool, PoolMember } from '../../src/gossip/index.ts'
import type { Command, NodeCoordinate, SetCoordinatesCommand } from '../../src/state/index.ts'
import { aCoordinate, aNode, Registry } from '../state/builders.ts'
import { registryWorld } from '../support/api-world.ts'
import { ManualClock } from '../support/manual-clock.ts'

/** How many reports come in ten minutes from one agent of so many. */
async function reportsOf(agents: number): Promise<readonly NodeCoordinate[]> {
  const { api, registry } = registryWorld()
  const clock = new ManualClock()
  const member: Partial<PoolMember> = { name: 'n1' }
  const pool = {
    self: () => member,
    members: () => Array(agents).fill(member),
    coordinate: () => aCoordinate(0.5),
  }
  const random = { next: () => 0.5, below: () => 0 }
  const stop = reportCoordinate({ pool: pool as unknown as GossipPool, catalog: api, clock, random, log })
  for (let second = 0; second < 600; second++) clock.advance(1_000)
  stop()
  clock.advance(600_000)
  await Promise.resolve()
  return registry.noted
}

test('an agent reports its coordinate regularly, less often in larger clusters', async () => {
  const few = await reportsOf(3)
  expect(few[0]).toEqual({ node: 'n1', coordinate: aCoordinate(0.5) })
  expect(few).toHaveLength(26)
  expect(await reportsOf(6_400)).toHaveLength(4)
})

interface Leader {
  readonly batches: CoordinateBatches
  readonly clock: ManualClock
  readonly written: (readonly NodeCoordinate[])[]
}

function leaderWith(...nodes: readonly string[]): Leader {
  const clock = new ManualClock()
  const registry = new Registry()
  for (const name of nodes) registry.register({ node: aNode({ name }) })
  const written: (readonly NodeCoordinate[])[] = []
  const write = async (command: Command): Promise<void> => {
    registry.write(command)
    written.push((command as SetCoordinatesCommand).coordinates)
  }
  return { batches: new CoordinateBatches({ clock, state: registry.store, write }), clock, written }
}

const at = (node: string, seconds: number): NodeCoordinate => ({ node, coordinate: aCoordinate(seconds) })

test('first coordinates that come together are written together, the latest of each node', () => {
  const { batches, clock, written } = leaderWith('a', 'b')
  for (const update of [at('a', 1), at('b', 1), at('A', 2), at('unknown', 1)]) batches.note(update)
  expect(written).toEqual([])
  clock.advance(5_000)
  expect(written).toEqual([[at('A', 2), at('b', 1)]])
  batches.note(at('unknown', 1))
  clock.advance(60_000)
  expect(written).toHaveLength(1)
})

test('later coordinates are written together when distances have changed, and otherwise not at all', () => {
  const { batches, clock, written } = leaderWith('a', 'b', 'c')
  const report = (...seconds: readonly number[]): void =>
    seconds.forEach((place, node) => batches.note(at('abc'[node] as string, place)))
  report(0, 1, 2)
  clock.advance(5_000)
  expect(written).toHaveLength(1)
  // All of them move, and their distances remain.
  for (const moved of [0.1, 5, 9]) {
    report(moved, moved + 1.1, moved + 1.9)
    clock.advance(60_000)
  }
  expect(written).toHaveLength(1)
  report(9, 10, 20)
  clock.advance(60_000)
  expect(written.slice(1)).toEqual([[at('a', 9), at('b', 10), at('c', 20)]])
})

test('where distances change all the time, the pauses between writes grow to an hour', () => {
  const { batches, clock, written } = leaderWith('a', 'b')
  const minutesOfWrites: number[] = []
  for (let minute = 0; minute < 400; minute++) {
    for (const [number, node] of ['a', 'b'].entries()) batches.note(at(node, number * 2 ** (minute % 7)))
    const before = written.length
    clock.advance(60_000)
    if (written.length > before) minutesOfWrites.push(minute)
  }
  const pauses = minutesOfWrites
    .slice(1)
    .map((minute, before) => minute - (minutesOfWrites[before] as number))
  expect(pauses).toEqual([1, 2, 4, 8, 16, 32, 60, 60, 60, 60, 60])
})

test('a limited number of nodes can wait for their first coordinate', () => {
  const { batches, clock, written } = leaderWith()
  for (let count = 0; count < 4_096; count++) batches.note(at(`n${count}`, 1))
  expect(() => batches.note(at('one more', 1))).toThrow(
    '4096 coordinates are waiting to be written; try again',
  )
  batches.stop()
  clock.advance(60_000)
  expect(written).toEqual([])
})
