/** What overrides do to the answers of the state. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { expireOverrides } from '../../../src/features/overrides/expiry.ts'
import { parts, type Parts } from '../../../src/features/overrides/record.ts'
import { changeOverrides, overrideTable, type OverrideChange } from '../../../src/features/overrides/table.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { Command, Query, StateStore } from '../../../src/state/index.ts'
import { aCheck, aNode, aService, Registry } from '../../state/builders.ts'
import { LocalRegistry } from '../../support/local-registry.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { newStore } from '../../support/new-store.ts'
import { repeatOn } from '../../support/task-loop.ts'
import { isFull } from '../../support/full.ts'

const web = { node: 'host-1', serviceId: 'web-1', serviceName: 'web' }
const host = { node: 'host-1', serviceId: '', serviceName: '' }
const origin = { accessorId: '', description: '', reason: '', setAt: 1 }
const setting = (target: typeof web, given: Parts, expiresAt?: number): OverrideChange => ({
  ...target,
  set: { parts: given, origin: { ...origin, ...(expiresAt && { expiresAt }) } },
})
const set = (...args: Parameters<typeof setting>): Command => changeOverrides([setting(...args)])
const weights = { passing: 5, warning: 0 }

function newRegistry(): Registry {
  const registry = new Registry()
  registry.write({ type: 'raise-format-level', level: 4 })
  return registry
}

function restored(store: StateStore): StateStore {
  const copy = newStore()
  const restoring = copy.restore()
  for (const chunk of store.snapshot()) restoring.add(chunk)
  restoring.finish(store.applied)
  return copy
}

test('tags and metadata combine with whatever is registered', () => {
  const registry = newRegistry()
  const shown = () => registry.store.instances('web').run().value[0]?.service
  registry.register({ service: aService({ tags: ['Stable', 'v1'], meta: { a: '1', b: '2', empty: '' } }) })
  registry.write(set(web, { tags: ['canary', '!stable', 'V1'], meta: { a: '', c: '3' } }))
  expect([shown()?.tags, shown()?.meta]).toEqual([['v1', 'canary'], { b: '2', c: '3', empty: '' }])
  registry.register({ service: aService({ tags: ['stable', 'v2'] }) })
  expect([shown()?.tags, shown()?.meta]).toEqual([['v2', 'canary', 'V1'], { c: '3' }])
  expect(registry.store.services().run().value.get('web')).toEqual(['V1', 'canary', 'v2'])
})

test('an override outlasts deregistration, and applies only under its name', () => {
  const registry = newRegistry()
  const weightOf = (name: string) => registry.store.instances(name).run().value[0]?.service.weights.passing
  registry.register({ service: aService() })
  registry.write(set(web, { weights }))
  registry.deregister('host-1')
  registry.register({ service: aService({ name: 'db' }) })
  expect(weightOf('db')).toBe(1)
  registry.register({ service: aService({ name: 'WEB' }) })
  expect(weightOf('web')).toBe(5)
})

test('maintenance ends no session, and prevents none', () => {
  const registry = newRegistry()
  registry.register({ checks: [aCheck({ id: 'serfHealth' }), aCheck({ id: '_node_maintenance' })] })
  const nodeChecks = ['serfHealth', '_node_maintenance']
  registry.createSession({ nodeChecks })
  registry.write(set(host, { maintenance: 'disks' }))
  registry.createSession({ id: '2'.repeat(36), nodeChecks })
  expect(registry.store.sessions().run().value).toHaveLength(2)
  expect(registry.store.nodeChecks('host-1').run().value).toMatchObject([
    { id: '_node_maintenance', status: 'critical', notes: 'disks' },
    { id: 'serfHealth' },
  ])
})

test('the tags of a service with many instances follow their overrides, also after a restore', () => {
  const registry = newRegistry()
  for (let at = 0; at < 1_001; at++)
    registry.register({ service: aService({ id: `web-${at}`, tags: [at === 1 ? 'one' : 'rest'] }) })
  registry.store.instances('web').run()
  registry.write(set(web, { tags: ['!one', 'canary'], maintenance: 'x' }))
  for (const store of [registry.store, restored(registry.store)]) {
    expect(store.services().run().value.get('web')).toEqual(['canary', 'rest'])
    expect(store.instances('web').run().value[1]?.service.tags).toEqual(['canary'])
    expect(store.serviceChecks('web').run().value).toHaveLength(1)
  }
  registry.deregister('host-1', { serviceId: 'web-1' })
  expect(registry.store.services().run().value.get('web')).toEqual(['rest'])
})

test('the limit in the command refuses new overrides, but not changes', () => {
  const registry = newRegistry()
  const write = (change: OverrideChange) => registry.write({ ...changeOverrides([change]), countMax: 1 })
  write(setting(web, { weights }))
  expect(write(setting(host, { maintenance: 'x' }))).toEqual({
    refused: expect.stringContaining('can have 1 overrides'),
  })
  expect(write(setting(web, { maintenance: 'x' }))).toEqual({ done: true })
})

const node = fc.constantFrom('a', 'A', 'b')
const id = fc.constantFrom('x', 'y')
const name = fc.constantFrom('web', 'Web', 'db')
const target = fc.oneof(
  fc.record({ node, serviceId: id, serviceName: name }),
  node.map((node) => ({ ...host, node })),
)
const anyParts = fc.constantFrom<Parts>(
  { maintenance: 'm' },
  { weights },
  { tags: ['!t', 'u'] },
  { meta: { k: 'v' } },
)
const anyCommand: fc.Arbitrary<Command> = fc.oneof(
  fc
    .tuple(target, anyParts)
    .map(([about, given]) => set({ ...about }, about.serviceId ? given : { maintenance: 'n' })),
  fc.tuple(target, fc.subarray([...parts])).map(([about, remove]) => changeOverrides([{ ...about, remove }])),
  fc
    .tuple(node, id, name, fc.subarray(['t', 'u']), fc.subarray(['own', '_service_maintenance:']))
    .map(([node, id, name, tags, checks]): Command => ({
      type: 'register',
      node: aNode({ name: node }),
      skipNodeUpdate: false,
      service: aService({ id, name, tags }),
      checks: checks.map((check) => aCheck({ id: check + id, serviceId: id })),
    })),
  fc
    .tuple(node, fc.constantFrom('', 'x', 'y'))
    .map(([node, serviceId]): Command => ({ type: 'deregister', node, serviceId, checkId: '' })),
)

function queriesOf(store: StateStore): readonly Query<unknown>[] {
  return [
    store.services(),
    store.nodesWithServices(),
    store.nodesWithChecks(),
    ...(['any', 'passing', 'critical'] as const).map((status) => store.checksInState(status)),
    ...['web', 'db'].flatMap((name) => [store.instances(name), store.serviceChecks(name)]),
    ...['a', 'b'].flatMap((name) => [store.node(name), store.nodeChecks(name)]),
  ]
}

const registeredOf = (store: StateStore) =>
  ['a', 'b'].flatMap((name) => [
    store.registeredNode(name).run().value,
    store.registeredChecks(name).run().value,
  ])

test('every answer is that of a restored state, and gets the index of each entry that changes it', async () => {
  await fc.assert(
    fc.property(fc.array(anyCommand, { minLength: 10, maxLength: 30 }), (commands) => {
      const [registry, plain] = [newRegistry(), newRegistry()]
      const answers = (store = registry.store) => queriesOf(store).map((query) => query.run())
      for (const command of commands) {
        const before = answers()
        const followed = registry.index
        registry.write(command)
        if (command.type === 'change-overrides') plain.index++
        else plain.write(command)
        const after = answers()
        expect(after).toEqual(answers(restored(registry.store)))
        for (const [at, { index, value }] of after.entries()) {
          if (index !== registry.index) expect(value).toEqual(before[at]?.value)
        }
        const web = registry.store.instances('web').run()
        const changes = registry.store.instanceChanges('web').after(followed)
        expect(changes?.length !== 0).toBe(web.index === registry.index)
        expect(registeredOf(registry.store)).toEqual(registeredOf(plain.store))
      }
    }),
    { seed: 34, numRuns: isFull ? 60 : 20 },
  )
})

test('an override wakes only those whose answer it changes', () => {
  const registry = newRegistry()
  registry.register({ service: aService() })
  registry.write(set(web, { maintenance: 'x' }))
  const { store } = registry
  const indexes = () =>
    [store.instances('web'), store.services(), store.checksInState('any')].map((query) => query.run().index)
  registry.write(set(web, { weights }))
  expect(indexes()).toEqual([5, 3, 4])
  registry.write(set(web, { weights }))
  expect(indexes()).toEqual([5, 3, 4])
})

function leader(retentionMs: number) {
  const [registry, clock] = [new LocalRegistry(), new ManualClock()]
  registry.nowMs = () => 1_000_000 + clock.nowMs()
  const register = () =>
    registry.apply({
      type: 'register',
      node: aNode(),
      skipNodeUpdate: false,
      service: aService(),
      checks: [],
    })
  register()
  const elect = () =>
    repeatOn(registry.state, clock)(expireOverrides({ registry, clock, log: silentLogger }, retentionMs))
  const record = () => registry.state.table(overrideTable).all().run().value[0]
  return { registry, clock, register, elect, record }
}

test('each part expires by itself', async () => {
  const { registry, clock, elect, record } = leader(3_600_000)
  const stop = elect()
  const start = clock.nowMs()
  registry.apply(set(web, { weights }))
  registry.apply(set(web, { maintenance: 'x' }, registry.nowMs() + 5_000))
  await clock.advanceUntil(() => record()?.maintenance === undefined, 100)
  expect(Math.floor((clock.nowMs() - start) / 1_000)).toBe(5)
  expect(record()).toMatchObject({ weights })
  expect(Object.keys(record()?.origins ?? {})).toEqual(['Weights'])
  stop()
})

test('a part lasts no longer than its TTL if the clock was ahead when it was set', async () => {
  const { registry, clock, elect, record } = leader(3_600_000)
  const stop = elect()
  const [start, setAt] = [clock.nowMs(), registry.nowMs() + 8 * 3_600_000]
  const origin = { accessorId: '', description: '', reason: '', setAt, expiresAt: setAt + 5_000 }
  registry.apply(changeOverrides([{ ...web, set: { parts: { maintenance: 'x' }, origin } }]))
  await clock.advanceUntil(() => record() === undefined || clock.nowMs() > start + 10_000, 100)
  expect(Math.floor((clock.nowMs() - start) / 1_000)).toBe(5)
  stop()
})

test('a leader whose clock is not trusted keeps a part, and removes it as soon as it is', async () => {
  const { registry, clock, elect, record } = leader(3_600_000)
  const setAt = registry.nowMs()
  const origin = { accessorId: '', description: '', reason: '', setAt, expiresAt: setAt + 7_200_000 }
  registry.apply(changeOverrides([{ ...web, set: { parts: { maintenance: 'x' }, origin } }]))
  Object.assign(registry, { nowMs: () => setAt + 86_400_000, isClockTrusted: () => false })
  const stop = elect()
  await clock.advanceUntil(() => clock.nowMs() > 70_000, 1_000)
  expect(record()).toBeDefined()
  registry.isClockTrusted = () => true
  await clock.advanceUntil(() => record() === undefined, 500)
  expect(clock.nowMs()).toBeLessThan(75_000)
  stop()
})

test('an override expires when its instance has been gone for the whole time, whoever leads', async () => {
  const { registry, clock, elect, register, record } = leader(600_000)
  const deregister = () =>
    registry.apply({ type: 'deregister', node: 'host-1', serviceId: 'web-1', checkId: '' })
  let stop = elect()
  registry.apply(set(web, { weights }))
  deregister()
  await clock.advanceUntil(() => record()?.absentSince !== undefined, 10_000)
  register()
  await clock.advanceUntil(() => record()?.absentSince === undefined, 10_000)
  deregister()
  await clock.advanceUntil(() => record()?.absentSince !== undefined, 10_000)
  const since = record()?.absentSince ?? 0
  await clock.advanceUntil(() => registry.nowMs() > since + 500_000, 10_000)
  expect(record()).toMatchObject({ weights })
  stop()
  stop = elect()
  await clock.advanceUntil(() => record() === undefined, 10_000)
  expect(registry.nowMs() - since).toBeLessThan(700_000)
  stop()
})

test.each([
  ['the same host', 1, 1_800_000, ['repair']],
  ['a reinstalled host', 2, 300_000, ['repair']],
  ['another host', 2, 1_800_000, []],
])('%s (ID %i) that takes the name of a drained node after %i ms has %j', async (_, id, awayMs, kept) => {
  const { registry, clock, elect } = leader(600_000)
  const register = (digit: number) => {
    const node = aNode({ id: `00000000-0000-0000-0000-00000000000${digit}`, name: 'host-9' })
    registry.apply({ type: 'register', node, skipNodeUpdate: false, service: undefined, checks: [] })
  }
  const pass = (ms: number) => {
    const endMs = clock.nowMs() + ms
    return clock.advanceUntil(() => clock.nowMs() > endMs, 10_000)
  }
  const stop = elect()
  register(1)
  registry.apply(changeOverrides([setting({ ...host, node: 'host-9' }, { maintenance: 'repair' })]))
  registry.apply({ type: 'deregister', node: 'host-9', serviceId: '', checkId: '' })
  await pass(awayMs)
  register(id)
  await pass(1_800_000)
  const rows = registry.state.table(overrideTable).rows().all()
  expect(rows.map(({ maintenance }) => maintenance)).toEqual(kept)
  stop()
})

test("a node's maintenance outlasts any absence, and a selector only its last instance's", async () => {
  const { registry, clock, elect } = leader(600_000)
  const rows = () => registry.state.table(overrideTable).rows().all()
  const selector = (withTag: string): OverrideChange => ({
    ...setting({ ...web, node: '', serviceId: '' }, { weights }),
    withTag,
  })
  const stop = elect()
  const service = aService({ tags: ['v1'] })
  registry.apply({
    type: 'register',
    node: aNode({ id: '', name: 'other' }),
    skipNodeUpdate: false,
    service,
    checks: [],
  })
  registry.apply(changeOverrides([setting(host, { maintenance: 'repair' }), selector('v1'), selector('v2')]))
  registry.apply({ type: 'deregister', node: 'host-1', serviceId: '', checkId: '' })
  await clock.advanceUntil(() => clock.nowMs() > 1_800_000, 10_000)
  expect(rows().map(({ withTag, maintenance }) => withTag ?? maintenance)).toEqual(['v1', 'repair'])
  stop()
})
