import { expect, test } from 'vitest'
import { seededRandom } from '../../../src/base/random.ts'
import type { Timeline } from '../../../src/features/history/records.ts'
import { dayUntil } from '../../../src/features/history/strip.ts'
import { historyEntries } from '../../../src/features/history/tables.ts'
import type { Command } from '../../../src/state/index.ts'
import { aNode, aService } from '../../state/builders.ts'
import { check, HistoryWorld, instance, limitTo, removal } from './world.ts'

test('an instance leaves entries when it comes, changes its status and goes, but not for a new output', () => {
  const world = new HistoryWorld()
  expect(world.told(instance('web-1', 'passing'))).toEqual([
    'registration n1 >passing',
    'registration web-1 >passing',
  ])
  expect(world.told(instance('web-1', 'critical'))).toEqual(['check web-1 web-1:http passing>critical'])
  expect(world.told(instance('web-1', 'critical', { output: 'still down' }))).toEqual([])
  expect(world.told(removal({ checkId: 'web-1:http' }))).toEqual(['check web-1 web-1:http critical>'])
  expect(world.told(removal({ serviceId: 'web-1' }))).toEqual(['deregistration web-1 passing>'])
  expect(world.told(instance('web-2', 'warning'))).toEqual([
    'registration web-2 >warning',
    'check web-2 web-2:http >warning',
  ])
  expect(world.told(removal({}))).toEqual(['deregistration n1 passing>', 'deregistration web-2 warning>'])
  expect(world.entries.map(({ id }) => id)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9])
})

test('a failed node leaves an entry for each instance whose status it changes', () => {
  const world = new HistoryWorld()
  world.write(check({ id: 'serfHealth' }), instance('web-1', 'passing'), instance('db-1', 'critical'))
  expect(world.told(check({ id: 'serfHealth', status: 'critical' }))).toEqual([
    'node n1 serfHealth passing>critical',
    'node web-1 serfHealth passing>critical inherited',
  ])
  expect(world.told(check({ id: 'serfHealth' }))).toEqual([
    'node n1 serfHealth critical>passing',
    'node web-1 serfHealth critical>passing inherited',
  ])
})

test('maintenance is a status of its own, with the reason as output', () => {
  const world = new HistoryWorld()
  world.write(instance('web-1', 'passing'))
  world.write(check({ id: '_node_maintenance', status: 'critical', notes: 'new disk' }))
  expect(world.entries.at(-1)).toMatchObject({
    kind: 'maintenance',
    serviceId: 'web-1',
    status: 'maintenance',
    output: 'new disk',
  })
  expect(world.timelines.service('web')?.status).toBe('maintenance')
  expect(world.told(removal({ checkId: '_node_maintenance' }))).toEqual([
    'maintenance n1 _node_maintenance maintenance>',
    'maintenance web-1 _node_maintenance maintenance> inherited',
  ])
})

test('an instance that gets another name leaves one service and joins the other', () => {
  const world = new HistoryWorld()
  world.write(instance('web-1', 'passing'))
  const service = aService({ id: 'web-1', name: 'shop' })
  world.write({ type: 'register', node: aNode({ name: 'n1' }), skipNodeUpdate: false, service, checks: [] })
  expect(world.entries.slice(-2).map(({ kind, serviceName }) => `${kind} ${serviceName}`)).toEqual([
    'deregistration web',
    'registration shop',
  ])
  expect(world.timelines.services().map(({ serviceName }) => serviceName)).toEqual(['shop'])
})

test('a long output is cut', () => {
  const world = new HistoryWorld()
  world.write(instance('web-1', 'critical', { output: '😀'.repeat(2_000) }))
  const { output = '' } = world.entries.at(-1) ?? {}
  expect([output.length, output.isWellFormed(), output.at(-1)]).toEqual([512, true, '…'])
})

test('nothing is recorded without a limit, and what exists at the beginning gets no entry', () => {
  const world = new HistoryWorld(0)
  expect(world.told(instance('web-1', 'critical'), limitTo(100_000))).toEqual([])
  expect(world.timelines.service('web')).toMatchObject({ status: 'critical', since: world.time })
  expect(world.told(instance('web-1', 'passing'))).toEqual(['check web-1 web-1:http critical>passing'])
})

test('a limit of 0 removes the history, and IDs are not used again', () => {
  const world = new HistoryWorld()
  world.write(instance('web-1', 'passing'), limitTo(0))
  expect([world.entries, world.timelines.copy(), world.timelines.bytes]).toEqual([[], [], 0])
  world.write(limitTo(100_000), instance('web-1', 'critical'))
  expect(world.entries.map(({ id }) => id)).toEqual([3])
})

test('a strip shows the worst status of each quarter of an hour, also across a new registration', () => {
  const world = new HistoryWorld()
  const after = (minutes: number, command: Command): void => {
    world.time += minutes * 60
    world.write(command)
  }
  const strip = (timeline?: Timeline): string =>
    timeline ? dayUntil(timeline, world.time).replace(/^-+/, '') : ''
  world.write(instance('web-1', 'passing'), instance('web-2', 'passing'))
  after(31, instance('web-1', 'critical'))
  after(1, instance('web-1', 'passing'))
  after(15, removal({ serviceId: 'web-1' }))
  after(30, instance('web-1', 'passing'))
  expect(strip(world.timelines.on('N1')?.get('web-1'))).toBe('ppcp-p')
  expect(strip(world.timelines.service('WEB'))).toBe('ppwppp')
  world.time += 3 * 86_400
  expect(strip(world.timelines.service('web'))).toBe('p'.repeat(96))
})

function withQuietServices(): { world: HistoryWorld; quiet: () => number } {
  const world = new HistoryWorld(400_000)
  for (let at = 0; at < 400; at++) world.write(instance(`quiet${at % 100}-${at}`, 'critical'))
  world.write(instance('web-0', 'critical'))
  return {
    world,
    quiet: () => world.entries.filter(({ serviceName }) => serviceName.startsWith('quiet')).length,
  }
}

test('a check that flaps every second for an hour leaves the history of the others intact', () => {
  const { world, quiet } = withQuietServices()
  const output = 'x'.repeat(4_000)
  for (let at = 0; at < 3_600; at++)
    world.write(instance('web-1', at % 2 ? 'passing' : 'critical', { output }))
  expect(quiet()).toBe(800)
  expect(world.entries.filter(({ serviceId }) => serviceId === 'web-0')).toHaveLength(2)
  expect(world.store.store(historyEntries).current().bytes).toBeLessThanOrEqual(400_000)
})

test('instances and nodes that come and go under new names leave the history of other services intact', () => {
  const { world, quiet } = withQuietServices()
  for (let at = 0; at < 5_000; at++)
    world.write(instance(`job-${at}`, 'critical', { node: `vm${at}` }), removal({ node: `vm${at}` }))
  expect(quiet()).toBe(800)
  expect(world.timelines.bytes).toBeLessThan(1_300_000)
})

test('a status keeps its beginning when its entry is removed', () => {
  const world = new HistoryWorld(20_000)
  const since = world.time + 5
  world.time = since
  world.write(instance('db-1', 'critical'))
  world.time += 60
  for (let at = 0; at < 500; at++) world.write(instance(`s${at}-1`, 'passing'))
  expect(world.entries.some(({ serviceName }) => serviceName === 'db')).toBe(false)
  expect(world.timelines.on('n1')?.get('db-1')).toMatchObject({ since, checks: [{ since }] })
})

test('the history counts as history for the quota', () => {
  const [off, on] = [new HistoryWorld(0), new HistoryWorld()]
  for (const world of [off, on]) world.write(instance('web-1', 'passing'))
  expect(on.store.usage().recordBytes).toBe(off.store.usage().recordBytes)
  expect(on.store.usage().historyBytes).toBeGreaterThan(off.store.usage().historyBytes)
})

test.each([1, 2, 3])(
  'a server that restarts from snapshots keeps the history of the others, seed %i',
  (seed) => {
    const random = seededRandom(seed)
    const pick = <T>(...items: readonly T[]): T => items[random.below(items.length)] as T
    const [steady, restarting] = [new HistoryWorld(30_000), new HistoryWorld(30_000)]
    for (let step = 0; step < 1_500; step++) {
      const [node, id] = [pick('n1', 'N1', 'n2', 'n3'), `${pick('web', 'Web', 'db')}-${pick(1, 2, 3)}`]
      const status = pick('passing', 'passing', 'warning', 'critical' as const)
      const command = pick(
        instance(id, status, { node }),
        instance(id, status, { node }),
        check({ id: pick('serfHealth', 'disk', '_node_maintenance'), status }, node),
        removal({ node, serviceId: id }),
        removal({ node, checkId: pick('disk', '_node_maintenance', `${id}:http`, '') }),
      )
      for (const world of [steady, restarting]) {
        world.time += step % 300
        world.write(command)
      }
      if (step % 97 === 0) restarting.restart()
      expect(steady.timelines.nodesAndInstances()).toHaveLength(
        steady.store.sizes().nodes + steady.store.sizes().instances,
      )
      expect(steady.timelines.services()).toHaveLength(steady.store.sizes().services)
    }
    expect(restarting.store.hash()).toBe(steady.store.hash())
    expect(restarting.store.usage()).toEqual(steady.store.usage())
    expect(
      Buffer.concat([...restarting.store.snapshot()]).equals(Buffer.concat([...steady.store.snapshot()])),
    ).toBe(true)
  },
)
