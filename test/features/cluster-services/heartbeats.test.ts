import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { tables } from '../../../src/features/cluster-services/tables.ts'
import { clusterWorld } from './world.ts'

const host = '10.1.0.7'
const [passing, critical] = [[`${host}/service:a=passing`], [`${host}/service:a=critical`]]

async function withInstance(): ReturnType<typeof clusterWorld> {
  const world = await clusterWorld()
  await world.register('a', host, {
    Check: { TTL: '10s', Status: 'passing', DeregisterCriticalServiceAfter: '1m' },
  })
  await world.pass(1_000)
  return world
}

test('heartbeats write nothing, whatever their output, and a late one makes the check critical', async () => {
  const world = await withInstance()
  const { index } = world.registry
  for (const note of [1, 2, 3]) {
    await world.send(`PUT check/pass/service:a?note=${note}`)
    await world.pass(9_500)
  }
  expect([world.checks(), world.registry.index]).toEqual([passing, index])
  await world.pass(20_000)
  expect([world.checks(), world.registry.index]).toEqual([critical, index + 1])
})

test('a critical instance stays for as long as a protection may keep it', async () => {
  const world = await clusterWorld()
  await world.register('a', host, {
    Meta: { 'protect-threshold': '0.5', 'protect-duration': '1m' },
    Check: { TTL: '10s', Status: 'passing', DeregisterCriticalServiceAfter: '1m' },
  })
  await world.pass(125_000)
  expect(world.checks()).toEqual(critical)
  await world.pass(10_000)
  expect(world.checks()).toEqual([])
})

test('a new leader grants the TTL in full', async () => {
  const world = await withInstance()
  await world.pass(8_000)
  world.elect()
  await world.pass(9_900)
  expect(world.checks()).toEqual(passing)
  await world.pass(1_000)
  expect(world.checks()).toEqual(critical)
})

test('the time that the leader was suspended does not count', async () => {
  const world = await withInstance()
  const nowMs = world.clock.nowMs.bind(world.clock)
  world.clock.nowMs = () => nowMs() + 60_000
  await world.pass(2_000)
  expect(world.checks()).toEqual(passing)
})

test('an election does not restart the time until a critical instance is removed with its node', async () => {
  const world = await withInstance()
  await world.send('PUT check/fail/service:a')
  await world.pass(40_000)
  world.elect()
  await world.pass(19_000)
  expect(world.checks()).toEqual(critical)
  await world.pass(15_000)
  expect(world.nodes()).toEqual([])
})

test('a new leader removes no instance before its program could report', async () => {
  const world = await withInstance()
  await world.send('PUT check/fail/service:a?note=down')
  await world.pass(59_000)
  world.elect()
  await world.pass(9_000)
  await world.send('PUT check/pass/service:a')
  await world.pass(5_000)
  expect(world.checks()).toEqual(passing)
})

test('a restored snapshot brings its instances back, with a full TTL', async () => {
  const world = await withInstance()
  const content = [...world.registry.snapshot().content]
  await world.pass(8_000)
  await world.send('PUT service/deregister/a')
  await world.registry.restore(Readable.from(content))
  await world.pass(9_000)
  expect(world.checks()).toEqual(passing)
  await world.pass(4_000)
  expect(world.checks()).toEqual(critical)
})

test('an instance that is removed from the catalog is unknown at once, and leaves nothing behind', async () => {
  const world = await withInstance()
  world.registry.apply({ type: 'deregister', node: host, serviceId: 'a', checkId: '' })
  expect((await world.send('PUT check/pass/service:a')).status).toBe(404)
  await world.pass(4_000)
  expect([world.nodes(), tables.map((table) => world.registry.state.table(table).rows().size)]).toEqual([
    [],
    [0, 0, 0, 0],
  ])
})

test('a failing check shows its new reasons at a limited rate, and is still removed in time', async () => {
  const world = await withInstance()
  const output = (): string | undefined => world.registry.state.catalog.check(host, 'service:a')?.output
  for (const note of ['starting', 'database-down']) await world.send(`PUT check/fail/service:a?note=${note}`)
  expect(output()).toBe('database-down')
  const { index } = world.registry
  for (const note of [1, 2, 3]) {
    await world.pass(8_000)
    await world.send(`PUT check/fail/service:a?note=retry-${note}`)
  }
  expect(world.registry.index).toBe(index)
  await world.pass(7_000)
  expect(output()).toBe('retry-3')
  await world.pass(31_000)
  expect(world.nodes()).toEqual([])
})

test('a failing check says when its program has fallen silent', async () => {
  const world = await withInstance()
  await world.send('PUT check/fail/service:a?note=down')
  await world.pass(11_000)
  expect(world.registry.state.catalog.check(host, 'service:a')?.output).toMatch(/^TTL expired.*: down$/)
})
