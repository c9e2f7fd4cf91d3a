/** When protection starts and ends, and which instances it keeps. */
import { expect, test } from 'vitest'
import { seededRandom } from '../../../src/base/random.ts'
import { protections, recentInstances } from '../../../src/features/protection/records.ts'
import { Schedule } from '../../../src/features/protection/schedule.ts'
import { ask } from '../../support/api-world.ts'
import { newStore } from '../../support/new-store.ts'
import { World } from './world.ts'

const minute = 60_000

test('the failure below the threshold brings back those just before it, without the leader', async () => {
  const world = await new World().begin('abcd')
  world.depose()
  const seen: string[] = []
  for (const node of 'abcd') {
    world.set(node, 'critical')
    seen.push(await world.passing())
  }
  expect(seen).toEqual(['bcd', 'cd', 'abcd', 'abcd'])
})

test('a gossip storm counts as a failure, and instances that warn meanwhile are kept too', async () => {
  const world = await new World().begin('abcd')
  world.check('abcd', 'serfHealth', 'passing')
  world.check('abc', 'serfHealth', 'critical')
  world.set('d', 'warning')
  expect(await world.passing()).toBe('abcd')
})

test.each([
  ['failures', '_unwritten:web-1', 'abcd'],
  ['drains', '_service_maintenance:_unwritten:web-1', 'd'],
])('%s that agents announce by gossip count like written ones', async (_, mark, passing) => {
  const world = await new World().begin('abcd')
  world.check('abc', mark, 'critical', 'web-1')
  expect(await world.passing()).toBe(passing)
})

test('a warning brings no dead instance back', async () => {
  const world = await new World().begin('abc')
  world.set('a', 'critical')
  world.set('b', 'warning')
  expect(await world.passing()).toBe('bc')
  world.set('c', 'critical')
  expect(await world.passing()).toBe('abc')
})

test('mass warnings stay in ?passing for the duration, and use up no protection', async () => {
  const world = await new World().begin('abcd')
  world.set('x', 'warning')
  world.set('a', 'warning')
  expect(await world.passing()).toBe('bcd')
  world.set('bcd', 'warning')
  await world.pass(14 * minute)
  expect(await world.passing()).toBe('abcd')
  expect(world.logged).toMatchObject([{ sentence: expect.stringContaining('warn'), warning: 5 }])
  await world.pass(minute)
  expect(await world.passing()).toBe('')
  world.set('a', 'critical')
  expect(await world.passing()).toBe('')
  world.set('bc', 'critical')
  expect(await world.passing()).toBe('abcdx')
})

test('a flapping database does not wear it down, however long it stalls', async () => {
  const world = await new World().begin('abcd')
  world.set('abcd', 'critical')
  for (const some of ['ab', 'bc', 'ad', 'ab']) {
    await world.pass(3 * minute)
    world.set(some, 'passing')
    expect(await world.passing()).toBe(some)
    await world.pass(3_000)
    world.set(some, 'critical')
    expect(await world.passing()).toBe('abcd')
  }
})

test('an instance that flaps keeps a dead one no longer than the duration', async () => {
  const world = await new World().begin('abc')
  world.set('a', 'critical')
  const seen: string[] = []
  for (let round = 0; round < 32; round++) {
    world.set('b', 'critical')
    seen.push(await world.passing())
    world.set('b', 'passing')
    await world.pass(minute / 2)
  }
  expect([seen[1], seen.at(-1)]).toEqual(['abc', 'c'])
})

test('after the end, failed instances count for one more window', async () => {
  const world = await new World().begin('abcd')
  world.set('abcd', 'critical')
  await world.pass(5 * minute)
  world.set('ab', 'passing')
  await world.pass(minute)
  world.set('ab', 'critical')
  expect(await world.passing()).toBe('ab')
})

test('a new instance replaces one only, and only within its window', async () => {
  const world = new World()
  world.meta = { 'protect-threshold': '1' }
  await world.begin('abc')
  await world.begin('w')
  world.set('x', 'passing')
  world.set('ab', 'critical')
  expect(await world.passing()).toBe('bcwx')
})

test('a new instance that fails in the same write replaces nothing', async () => {
  const world = await new World().begin('a')
  world.set('a', 'passing', { id: 'web-2', port: 81 })
  world.check('a', 'serfHealth', 'passing')
  world.check('a', 'serfHealth', 'critical')
  expect(await world.passing()).toBe('aa')
})

test('instances that failed before the window, never passed or were deregistered stay out', async () => {
  const world = await new World().begin('abcde')
  world.set('a', 'critical')
  await world.pass(minute)
  world.set('b', 'critical')
  await world.pass(minute - 2_000)
  world.set('x', 'critical')
  world.set('cde', 'critical')
  world.deregister('e')
  expect(await world.passing()).toBe('bcd')
  await world.pass(5 * minute)
  expect(await world.passing()).toBe('bcd')
})

test('an instance has not passed at a new port, or with a check that begins as critical', async () => {
  const world = await new World().begin('abc')
  world.check('a', 'later', 'critical', 'web-1')
  world.set('b', 'critical', { port: 81 })
  world.set('c', 'critical')
  expect(await world.passing()).toBe('c')
})

test.each([
  ['_node_maintenance', ''],
  ['_service_maintenance:web-1', 'web-1'],
])('%s takes a protected instance out, and its end does not bring it back', async (id, serviceId) => {
  const world = await new World().begin('abc')
  world.set('abc', 'critical')
  world.check('a', id, 'critical', serviceId)
  expect(await world.passing()).toBe('bc')
  world.deregister('a', id)
  expect(await world.passing()).toBe('bc')
})

test('overrides turn it on and off, and their maintenance takes instances out', async () => {
  const world = new World()
  world.meta = undefined
  const override = async (body: object): Promise<void> => {
    expect(await ask(world.server.api, 'PUT /v1/catalog/override', { body })).toMatchObject({ status: 200 })
  }
  await world.begin('abcd')
  await override({ Node: 'd', ServiceID: 'web-1', Meta: { 'protect-threshold': '0.5' } })
  await world.pass()
  world.set('abcd', 'critical')
  await override({ Node: 'a', Maintenance: 'dead' })
  await override({ Node: 'b', ServiceID: 'web-1', Maintenance: 'dead' })
  expect(await world.passing()).toBe('cd')
  await override({ Node: 'd', ServiceID: 'web-1', Meta: { 'protect-threshold': '0' } })
  await world.pass()
  expect(await world.passing()).toBe('')
})

test('scaling down and maintenance start nothing, whatever share they leave', async () => {
  const world = await new World().begin('abcdefg')
  world.set('ab', 'critical')
  world.deregister('cd')
  world.check('ef', '_node_maintenance', 'critical')
  await world.pass()
  expect(await world.passing()).toBe('g')
})

test('a rolling deployment that leaves its old instances behind starts nothing', async () => {
  const world = new World()
  world.meta = { 'protect-threshold': '0.75' }
  await world.begin('abcd')
  for (const [old = '', next = ''] of ['aw', 'bx', 'cy', 'dz']) {
    world.set(old + next, 'critical')
    world.set(next, 'passing')
    await world.pass()
  }
  expect([await world.passing(), world.logged]).toEqual(['wxyz', []])
})

test('it ends when enough instances pass again, and can start again at once', async () => {
  const world = await new World().begin('abcd')
  world.set('abcd', 'critical')
  await world.pass()
  world.set('a', 'passing')
  await world.pass()
  expect(await world.passing()).toBe('abcd')
  world.set('b', 'passing')
  await world.pass()
  expect(await world.passing()).toBe('ab')
  expect(world.logged).toMatchObject([
    { sentence: expect.stringContaining('started'), service: 'web', failed: 4, limit: '15m0s' },
    { sentence: expect.stringContaining('enough instances pass'), passing: 2 },
  ])
  world.set('ab', 'critical')
  expect(await world.passing()).toBe('abcd')
})

test('it runs out whoever leads, and none starts for as long again', async () => {
  const world = await new World().begin('abc')
  world.set('ab', 'critical')
  await world.pass(14 * minute)
  world.elect()
  await world.pass()
  expect(await world.passing()).toBe('abc')
  await world.pass(minute)
  expect(await world.passing()).toBe('c')
  expect(world.logged.at(-1)?.sentence).toContain('expired')
  await world.pass(14 * minute)
  world.set('c', 'critical')
  expect(await world.passing()).toBe('')
  world.set('c', 'passing')
  await world.pass(minute)
  world.set('c', 'critical')
  expect(await world.passing()).toBe('c')
})

test('a new leader whose clock is behind waits no longer than the duration', async () => {
  const world = new World()
  world.meta = { 'protect-threshold': '1', 'protect-duration': '10s' }
  await world.begin('a')
  world.set('a', 'critical')
  await world.pass()
  world.server.registry.nowMs = () => 0
  world.elect()
  await world.pass(10_000)
  expect(await world.passing()).toBe('')
})

test('the highest threshold applies, and the leader says so once', async () => {
  const world = await new World().begin('abc')
  world.set('d', 'passing', { meta: { 'protect-threshold': '0.9' } })
  await world.pass()
  world.set('e', 'passing', { meta: undefined })
  await world.pass(minute)
  expect(world.logged).toMatchObject([{ service: 'web', problem: expect.stringContaining('applies: 0.9') }])
  world.set('a', 'critical')
  expect(await world.passing()).toBe('abcde')
})

test.each(['50%', '50', '-0.5', '', '1e-1', 'NaN'])('the threshold %j is only a warning', async (value) => {
  const world = new World()
  world.meta = { 'protect-threshold': value }
  await world.begin('a')
  const problem = `protect-threshold="${value}" of instance "web-1" on node "a" is ignored; set it to a number from 0 to 1, such as 0.5`
  expect(world.logged).toMatchObject([{ service: 'web', problem }])
  world.set('a', 'critical')
  expect(await world.passing()).toBe('')
})

test('a wrong duration leaves the protection on, with the default', async () => {
  const world = new World()
  world.meta = { 'protect-threshold': '0.5', 'protect-duration': '10' }
  await world.begin('a')
  world.set('a', 'critical')
  await world.pass()
  expect(world.logged).toMatchObject([{ problem: expect.stringContaining('1s to 24h') }, { limit: '15m0s' }])
})

test('the threshold 0 ends it, and no record stays', async () => {
  const world = await new World().begin('ab')
  world.set('ab', 'critical')
  world.set('ab', 'critical', { meta: { 'protect-threshold': '0' } })
  await world.pass()
  const { state } = world.server.registry
  expect(await world.passing()).toBe('')
  expect([state.table(protections).rows().size, state.table(recentInstances).rows().size]).toEqual([0, 0])
})

test('nothing is written for other services', async () => {
  const world = await new World().begin('ab')
  const { registry } = world.server
  const before = registry.index
  world.set('c', 'passing', { name: 'other', meta: undefined })
  await world.pass()
  expect(registry.index).toBe(before + 1)
})

test('after any changes, the counts are right, a restore shows the same, and streams miss nothing', async () => {
  const random = seededRandom(7)
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random.next() * items.length)] as T
  const world = new World()
  world.meta = { 'protect-threshold': '0.8', 'protect-duration': '2s', 'protect-window': '2s' }
  const { state } = world.server.registry
  const followed = new Map<string, unknown>()
  const phases = new Set<string>()
  for (let round = 0; round < 400; round++) {
    const [node, index] = [pick(['a', 'b', 'c', 'd', 'e']), state.applied]
    await pick<() => unknown>([
      () => world.set(node, 'passing'),
      () => world.set(node, 'passing'),
      () => world.set(node, 'critical'),
      () => world.set(node, 'critical'),
      () => world.set(node, 'warning'),
      () => world.set(node, 'warning', { name: pick(['WEB', 'other']) }),
      () => world.check(node, pick(['serfHealth', '_node_maintenance']), 'critical'),
      () => world.deregister(node, pick(['', 'serfHealth', '_node_maintenance'])),
      () => world.pass(pick([1_000, 2_000])),
    ])()
    for (const { node: name, after } of state.instanceChanges('web').after(index) ?? []) {
      if (after) followed.set(name, after)
      else followed.delete(name)
    }
    const instances = state.instances('web').run().value
    expect(followed).toEqual(new Map(instances.map((each) => [each.node.name, each])))
    const { passing = 0, failed = 0, phase = '' } = state.table(protections).rows().get('web') ?? {}
    const recent = state.table(recentInstances).rows()
    expect([recent.where('service', 'web').length, recent.where('failed', 'web').length]).toEqual([
      passing + failed,
      failed,
    ])
    const { warning = 0, aging = 0 } = state.table(protections).rows().get('web')?.tally ?? {}
    expect([recent.where('warning', 'web').length, recent.where('aging', 'web').length]).toEqual([
      warning,
      aging,
    ])
    phases.add(phase)
    const restored = newStore()
    const restoring = restored.restore()
    for (const chunk of state.snapshot()) restoring.add(chunk)
    restoring.finish(state.applied)
    expect(restored.instances('web').run()).toEqual(state.instances('web').run())
  }
  expect([...phases]).toEqual(expect.arrayContaining(['ready', 'starting', 'active', 'paused']))
})

test('a step that is no longer needed leaves no deadline, which would make the leader spin', async () => {
  const world = await new World().begin('abcd')
  const { state } = world.server.registry
  const schedule = new Schedule()
  const now = { monotonicMs: 0, wallMs: 0, isWallTrusted: false }
  world.set('abcd', 'critical')
  await world.pass()
  schedule.due(state, now)
  expect(schedule.next).toBeLessThan(Infinity)
  world.set('abcd', 'passing')
  await world.pass(20 * minute)
  await world.pass(20 * minute)
  schedule.due(state, now)
  expect(schedule.next).toBe(Infinity)
})
