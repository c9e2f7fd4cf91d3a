import { Readable } from 'node:stream'
import { describe, expect, test } from 'vitest'
import { expiredMax, planExpiry } from '../../../src/features/cluster-services/expired-instances.ts'
import { expiredTable } from '../../../src/features/cluster-services/expired-table.ts'
import { viewOf } from '../../../src/features/cluster-services/instances.ts'
import { planRemoval } from '../../../src/features/cluster-services/registration.ts'
import { versionOf } from '../../../src/features/cluster-services/tables.ts'
import { clusterWorld } from './world.ts'

type World = Awaited<ReturnType<typeof clusterWorld>>

const [host, other, server] = ['10.1.0.7', '10.1.0.8', '10.1.0.1']
const Check = { CheckID: 'beat', TTL: '10s', Status: 'passing', DeregisterCriticalServiceAfter: '1m' }
const usual = { Port: 80, Tags: ['blue'], Check }
const removalMs = 75_000

async function expired(registration: object = usual, { address = host } = {}): Promise<World> {
  const world = await clusterWorld()
  await world.register('a', address, registration)
  if (address === server) world.local.start()
  await world.pass(removalMs)
  expect([world.checks(), world.local.services().size]).toEqual([[], 0])
  return world
}

const from = (sender: string) => ({ 'x-forwarded-for': sender })
const beat = async ({ send }: World, headers: Record<string, string> = {}): Promise<number> =>
  (await send('PUT check/pass/beat', '', { ...from(host), ...headers })).status
const kept = ({ registry }: World): string[] =>
  registry.state
    .table(expiredTable)
    .rows()
    .all()
    .map(({ id }) => id)

test('a heartbeat restores the instance as it was registered, even after a snapshot and an election', async () => {
  const world = await expired()
  await world.registry.restore(Readable.from([...world.registry.snapshot().content]))
  world.elect()
  expect(await Promise.all([beat(world), beat(world)])).toEqual([200, 200])
  expect([world.checks(), kept(world)]).toEqual([[`${host}/beat=passing`], []])
  const { index } = world.registry
  await world.register('a', host, usual)
  expect(world.registry.index).toBe(index)
  await world.pass(removalMs)
  expect([world.checks(), await beat(world)]).toEqual([[], 200])
})

test('only a passing heartbeat with a token for the service restores it', async () => {
  const world = await expired()
  const foreign = { 'x-consul-token': 'other' }
  for (const verb of ['warn', 'fail']) expect((await world.send(`PUT check/${verb}/beat`)).status).toBe(404)
  await world.send('PUT service/deregister/a', '', foreign)
  expect([await beat(world, foreign), world.checks()]).toEqual([404, []])
  await world.send(
    'PUT check/update/beat',
    { Status: 'passing' },
    { ...from(host), 'x-consul-token': 'shop' },
  )
  expect(world.checks()).toEqual([`${host}/beat=passing`])
})

test('maintenance returns, and the other checks are critical without causing a removal', async () => {
  const world = await clusterWorld()
  await world.pass(180_000)
  const probe = { CheckID: 'port', TCP: `${host}:80`, Interval: '10s', Status: 'passing' }
  await world.register('a', host, { Checks: [Check, probe, { ...Check, CheckID: 'slow', TTL: '3m' }] })
  await world.send('PUT service/maintenance/a?enable=true&reason=repair')
  await world.pass(removalMs)
  for (let count = 0; count < 10; count++) {
    await beat(world)
    await world.pass(8_000)
  }
  expect(world.checks()).toEqual(
    ['_service_maintenance:a=critical', 'beat=passing', 'port=critical', 'slow=critical'].map(
      (each) => `${host}/${each}`,
    ),
  )
  await world.send('PUT check/pass/slow')
  expect(world.registry.state.catalog.check(host, 'slow')).toMatchObject({ status: 'passing', interval: '' })
})

test.each<[string, (world: World) => Promise<unknown>]>([
  ['its deregistration', ({ send }) => send('PUT service/deregister/a')],
  ['the deregistration of its check', ({ send }) => send('PUT check/deregister/beat')],
  ['a registration of its ID', ({ register }) => register('a', other)],
  ['a registration of its endpoint', ({ register }) => register('b', host, { Port: 80 })],
  ['a registration of its check ID', ({ register }) => register('b', other, { Check })],
])('an instance does not return after %s', async (_, end) => {
  const world = await expired()
  await end(world)
  await world.send('PUT service/deregister/b')
  expect([kept(world), await beat(world), world.checks()]).toEqual([[], 404, []])
})

test('a deregistration wins over a simultaneous heartbeat', async () => {
  const world = await expired()
  await Promise.all([beat(world), world.send('PUT service/deregister/a'), beat(world)])
  expect([kept(world), world.checks()]).toEqual([[], []])
})

test('neither a neighbour without a port nor a probe with the same ID replaces an instance', async () => {
  const world = await expired({ Check })
  await world.register('b', host)
  await world.register('c', other, { Check: { CheckID: 'beat', TCP: `${other}:80`, Interval: '10s' } })
  expect(await beat(world, { 'x-forwarded-for': host })).toBe(200)
  expect(world.checks()).toEqual([`${host}/beat@a=passing`, `${other}/beat=critical`])
})

test('instances that share a check ID return together', async () => {
  const world = await clusterWorld()
  for (const id of ['a', 'b']) await world.register(id, host, { Check })
  await world.pass(removalMs)
  expect([kept(world), await beat(world)]).toEqual([['a', 'b'], 200])
  expect(world.checks()).toEqual([`${host}/beat=passing`, `${host}/beat@b=passing`])
})

test('a host that lost the ID does not restore its successor', async () => {
  const world = await expired()
  await world.register('a', other, usual)
  for (let count = 0; count < 2; count++) {
    await world.pass(480_000)
    expect(await beat(world, { 'x-forwarded-for': host })).toBe(404)
  }
  expect(await beat(world, { 'x-forwarded-for': other })).toBe(200)
})

test('an instance that kept reporting a failure does not return', async () => {
  const world = await clusterWorld()
  await world.register('a', host, usual)
  while ((await world.send('PUT check/fail/beat')).status === 200) await world.pass(5_000)
  expect(await beat(world)).toBe(404)
})

test('an instance is forgotten after a day', async () => {
  const world = await expired()
  const nowMs = world.registry.nowMs()
  world.registry.nowMs = () => nowMs + 86_400_001
  expect(await beat(world)).toBe(404)
  await world.pass(11_000)
  expect(kept(world)).toEqual([])
})

test('above the limit, the oldest instance is forgotten', async () => {
  const world = await expired()
  const view = viewOf(world.registry.state)
  const first = view.rows(expiredTable).get('a')!
  for (let at = 0; at < expiredMax; at++) {
    const id = String(at)
    world.registry.apply({
      type: 'expire-cluster-service',
      change: planRemoval(view, id),
      row: { ...first, id },
      version: versionOf(view, id),
    })
  }
  await world.pass(11_000)
  expect([kept(world).length, kept(world).includes('a')]).toEqual([expiredMax, false])
})

test('a removal has no effect if the instance has changed since it was planned', async () => {
  const { registry, register, send, checks } = await clusterWorld()
  await register('a', host, usual)
  const command = planExpiry(viewOf(registry.state), registry.state.catalog.check(host, 'beat')!, 0)
  await send('PUT service/maintenance/a?enable=true')
  registry.apply(command)
  expect(checks()).toHaveLength(2)
})

test("heartbeats and deregistrations reach a server's own expired instance", async () => {
  const world = await expired(usual, { address: server })
  // The reply waits for the sync, which needs the clock.
  const [status] = await Promise.all([beat(world), world.pass(5_000)])
  expect([status, world.local.services().has('a')]).toEqual([200, true])
  await world.pass(removalMs)
  await world.send('PUT service/deregister/a')
  expect(await beat(world)).toBe(404)
})

test("a successor in the cluster gets the heartbeats of a server's own expired instance", async () => {
  const world = await expired(usual, { address: server })
  await world.register('a', host, usual)
  expect([await beat(world), world.local.services().has('a')]).toEqual([200, false])
})

describe.each([
  ['a cluster service', host],
  ["an agent's service", '10.9.0.7'],
])('%s', (_, own) => {
  /** An agent's reply waits for its sync, which needs the clock. */
  const beatFrom = async (world: World, sender: string): Promise<number> =>
    (await Promise.all([beat(world, from(sender)), world.pass(3_000)]))[0]

  async function expiredAfter(senders: readonly string[]): Promise<World> {
    const world = await clusterWorld()
    await world.register('a', own, usual)
    for (const sender of senders) expect(await beat(world, from(sender))).toBe(200)
    if (own !== host) world.local.start()
    await world.pass(removalMs)
    expect([world.checks(), world.local.services().size]).toEqual([[], 0])
    return world
  }

  test.each([
    [[own], own, 200],
    [[own], `::ffff:${own}`, 200],
    [[own], other, 404],
    [[own], '127.0.0.1', 404],
    [[own], '', 404],
    [[], other, 404],
    [['10.9.0.1'], '10.9.0.1', 404],
    [['10.9.0.1'], '10.9.0.2', 404],
  ])('that expired after heartbeats from %j answers one from %j with %i', async (senders, sender, status) => {
    const world = await expiredAfter(senders)
    expect([await beatFrom(world, sender), await beatFrom(world, own)]).toEqual([status, 200])
  })

  test('that has expired can be deregistered from anywhere', async () => {
    const world = await expiredAfter([own])
    await world.send('PUT service/deregister/a', '', from(other))
    expect(await beatFrom(world, own)).toBe(404)
  })
})

test.each([
  ['is at 127.0.0.1', ['127.0.0.1'], '127.0.0.1'],
  ['has no address of its own', [''], server],
  ["has the agent's address", [server], server],
  ['has a host name', ['shop.invalid'], server],
  ['shares its check ID with one at the sender', ['10.9.0.1', '10.9.0.2'], '10.9.0.1'],
])("another sender restores an agent's instance that %s", async (_, addresses, sender) => {
  const world = await clusterWorld()
  for (const [at, address] of addresses.entries()) await world.register(`a${at}`, address, usual)
  await beat(world, from(sender))
  world.local.start()
  await world.pass(removalMs)
  expect(world.local.services().size).toBe(0)
  await Promise.all([beat(world, from('10.9.0.2')), world.pass(3_000)])
  expect(world.local.services().size).toBe(addresses.length)
})

test.each([
  ['127.0.0.1', 200],
  ['127.0.0.2', 200],
  ['127.0.0.3', 404],
])('for an instance at 127.0.0.2, a heartbeat from %s gets %i', async (sender, status) => {
  const world = await clusterWorld()
  await world.register('a', '127.0.0.2', usual)
  await beat(world, from('127.0.0.2'))
  world.local.start()
  await world.pass(removalMs)
  const [answer] = await Promise.all([beat(world, from(sender)), world.pass(3_000)])
  expect(answer).toBe(status)
})
