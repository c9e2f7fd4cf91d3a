/** The way of a coordinate into the catalog. */
import { expect, onTestFinished, test } from 'vitest'
import { startHost } from '../../src/agent/host.ts'
import { CoordinateReporter } from '../../src/agent/membership/coordinate-reports.ts'
import { announceLeader } from '../../src/agent/membership/user-events.ts'
import { CoordinateBatches } from '../../src/server/leader/coordinate-batches.ts'
import { Listeners } from '../../src/base/listeners.ts'
import { silentLogger as log } from '../../src/base/logger.ts'
import { Shutdown } from '../../src/base/shutdown.ts'
import { silentMetrics as metrics } from '../../src/domain/metrics.ts'
import type { PoolMember } from '../../src/gossip/index.ts'
import type { Command, NodeCoordinate, SetCoordinatesCommand } from '../../src/state/index.ts'
import { aCoordinate, aNode, Registry } from '../state/builders.ts'
import { registryWorld } from '../support/api-world.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { settle } from '../support/settle.ts'

const at = (node: string, seconds: number): NodeCoordinate => ({ node, coordinate: aCoordinate(seconds) })

/** One agent of so many, whose coordinate is `place.seconds` away from all others. */
function agent({ agents = 3, isStored = true, isOldLeader = false, seconds = 0.001 } = {}) {
  const { api, registry } = registryWorld()
  const clock = new ManualClock()
  const place = { seconds, more: {} }
  const store = () => {
    registry.apply({
      type: 'register',
      node: aNode({ name: 'n1' }),
      skipNodeUpdate: false,
      service: undefined,
      checks: [],
    })
    registry.apply({ type: 'set-coordinates', coordinates: [at('n1', seconds)] })
  }
  if (isStored) store()
  const members = Array.from({ length: agents }, (_, number) => ({ name: `n${number + 1}` }) as PoolMember)
  const parts: ConstructorParameters<typeof CoordinateReporter>[0] = {
    pool: {
      self: () => members[0]!,
      members: () => members.slice(0, 7),
      size: () => members.length,
      coordinate: () => ({ ...aCoordinate(place.seconds), ...place.more }),
      coordinateOf: () => aCoordinate(0),
    },
    catalog: (request) => api(isOldLeader ? { ...request, headers: {} } : request),
    clock,
    random: { next: () => 0.5, below: () => 0 },
    log,
  }
  const reporter = new CoordinateReporter(parts)
  const stop = reporter.start()
  /** An interval has 22.5 s in a small cluster. */
  const reportsIn = async (durationSeconds: number, everySecond = () => {}): Promise<number> => {
    for (let second = 0; second < durationSeconds; second++) {
      everySecond()
      clock.advance(1_000)
      await settle()
    }
    return registry.noted.splice(0).length
  }
  return { parts, reporter, place, store, stop, reportsIn, registry, clock }
}

test('an agent reports its coordinate until it is stopped', async () => {
  const { clock, registry, stop, reportsIn } = agent({ seconds: 0.5 })
  clock.advance(22_500)
  await settle()
  expect(registry.noted.splice(0)).toEqual([at('n1', 0.5)])
  stop()
  expect(await reportsIn(600)).toBe(0)
})

test.each([
  ['to a leader of 0.10.0', { isOldLeader: true }, 26],
  ['to that leader of a large cluster', { isOldLeader: true, agents: 6_400 }, 4],
  ['while the catalog lacks the coordinate', { isStored: false }, 26],
  ['while the coordinate stays', {}, 4],
])('the reports of ten minutes %s', async (_, given, count) => {
  expect(await agent(given).reportsIn(600)).toBe(count)
})

test('in a very large cluster, a report is repeated before the leader forgets it', async () => {
  const { reportsIn } = agent({ agents: 20_000 })
  expect(await reportsIn(470)).toBe(1)
  expect(await reportsIn(1_500)).toBe(1)
})

test.each([
  ['jitter on a LAN', 0.000_2, 0.000_6, 0],
  ['a move to another zone', 0.000_3, 0.001_5, 1],
  ['jitter between regions', 0.08, 0.085, 0],
  ['a move between regions', 0.08, 0.04, 1],
])('%s', async (_, from, to, reports) => {
  const { place, reportsIn } = agent({ seconds: from })
  await reportsIn(23)
  place.seconds = to
  expect(await reportsIn(100)).toBe(reports)
})

test.each(['height', 'adjustment'])('a large %s is no move, but a change of it is', async (part) => {
  const { place, reportsIn } = agent()
  place.more = { [part]: 0.01 }
  expect(await reportsIn(50)).toBe(1)
  place.more = { [part]: 0.02 }
  expect(await reportsIn(50)).toBe(1)
})

test('an agent that keeps moving reports at every interval', async () => {
  const { place, reportsIn } = agent()
  expect(await reportsIn(200, () => (place.seconds *= 1.04))).toBe(8)
})

test('after a doubt, an agent reports until the catalog has its coordinate again', async () => {
  const { reporter, registry, store, reportsIn } = agent()
  await reportsIn(23)
  registry.apply({ type: 'deregister', node: 'n1', serviceId: '', checkId: '' })
  reporter.reportAgain()
  expect(await reportsIn(68)).toBe(3)
  store()
  expect(await reportsIn(100)).toBe(1)
})

/** The reporter as a running agent has it, with the events of its gossip pool. */
function host() {
  const { parts, stop, reportsIn, clock } = agent()
  stop()
  const [events, queries, shutdown] = [new Listeners<[object]>(), new Listeners<[object]>(), new Shutdown()]
  const pool = {
    ...parts.pool,
    onEvent() {},
    onUserEvent: (run: () => void) => events.add(run),
    fireEvent: (event: object) => events.notify(event),
    onQuery: (_: string, run: () => void) => queries.add(run),
  }
  const local = { start() {}, stop() {}, syncSoon() {}, syncOnRequest() {} }
  const more = { pool, config: { coordinates: true }, tools: { ...parts, metrics }, moves: new Listeners() }
  startHost(local as never, { ...parts, ...more } as never, shutdown)
  onTestFinished(() => shutdown.run())
  return {
    clock,
    reportsIn,
    electLeader: () => announceLeader(pool as never),
    requestSync: (namespace: string) => queries.notify({ payload: Buffer.from(namespace) }),
  }
}

test('a change of leader repeats the coordinate', async () => {
  const { reportsIn, electLeader } = host()
  expect(await reportsIn(50)).toBe(1)
  electLeader()
  expect(await reportsIn(50)).toBe(1)
})

test('a change of leader during a report repeats the coordinate', async () => {
  const { clock, reportsIn, electLeader } = host()
  clock.advance(22_500)
  electLeader()
  expect(await reportsIn(50)).toBe(2)
})

test.each([
  ['default', '', 1],
  ['another namespace', 'dev', 0],
])('the reports that follow a request to sync %s', async (_, namespace, count) => {
  const { reportsIn, requestSync } = host()
  await reportsIn(50)
  requestSync(namespace)
  expect(await reportsIn(50)).toBe(count)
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

test('a node that moves is compared and written with the kept reports of silent ones, for forty minutes', () => {
  const { batches, clock, written } = leaderWith('a', 'b', 'c')
  const report = (node: string, seconds: number) => batches.note(at(node, seconds), { isKept: true })
  for (const drift of [0, 5]) {
    ;['a', 'b', 'c'].forEach((node, place) => report(node, drift + place))
    clock.advance(60_000)
  }
  report('c', 20)
  clock.advance(60_000)
  expect(written.slice(1)).toEqual([[at('a', 5), at('b', 6), at('c', 20)]])
  for (let minute = 0; minute < 45; minute++) {
    report('b', 6)
    clock.advance(60_000)
  }
  report('c', 90)
  clock.advance(60_000)
  expect(written.slice(2)).toEqual([[at('b', 6), at('c', 90)]])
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
