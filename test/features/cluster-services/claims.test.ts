/** Which host a request reaches when several have registered its ID. */
import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { formerTable } from '../../../src/features/cluster-services/tables.ts'
import { changeOverrides, overrideTable } from '../../../src/features/overrides/table.ts'
import { aNode } from '../../state/builders.ts'
import { clusterWorld } from './world.ts'

const [a, b, c, balancer, other] = ['10.1.0.7', '10.1.0.8', '10.1.0.9', '10.9.0.1', '10.9.0.2']
const alive = (host: string): object => ({ Check: { CheckID: 'alive', TCP: `${host}:1`, Interval: '1h' } })
const ttl = (more: object = {}): object => ({ Check: { TTL: '10s', ...more } })

async function world() {
  const world = await clusterWorld()
  const from = (caller: string, line: string, body: object | string = '', token = '') =>
    world.send(line, body, { 'x-forwarded-for': caller, 'x-consul-token': token })
  const statusOf = async (caller: string, line: string, body: object | string = '') =>
    (await from(caller, line, body)).status
  const register = (ID: string, Address: string, more: object = {}, caller = Address) =>
    statusOf(caller, 'PUT service/register', { ID, Name: 'shop', Address, ...more })
  return { ...world, from, statusOf, register }
}

test('each host removes its own check of a shared ID', async () => {
  const { register, statusOf, from, checks } = await world()
  for (const [id, host] of Object.entries({ a, b, c })) await register(id, host, alive(host))
  expect(await from(other, 'PUT check/deregister/alive')).toMatchObject({
    status: 409,
    text: expect.stringMatching(/X-Forwarded-For: 10\.1\.0\.7.*"alive@b"/),
  })
  expect(await statusOf(other, 'PUT check/run/alive')).toBe(409)
  expect(await statusOf(b, 'PUT check/deregister/alive')).toBe(200)
  expect(await statusOf(other, 'PUT check/deregister/alive@c')).toBe(200)
  expect(checks()).toEqual([`${a}/alive=critical`])
})

test.each([
  ['its check, twice', ['check/deregister/alive', 'check/deregister/alive']],
  ['its service, then its check', ['service/deregister/b', 'check/deregister/alive']],
])('a host that removes %s leaves the check of the last other host alone', async (_, lines) => {
  const { register, statusOf, checks } = await world()
  await register('a', a, alive(a))
  await register('b', b, alive(b), balancer)
  const statuses = []
  for (const line of lines) statuses.push(await statusOf(balancer, `PUT ${line}`))
  expect([statuses, checks()]).toEqual([[200, 409], [`${a}/alive=critical`]])
  expect(await statusOf(other, 'PUT check/deregister/alive')).toBe(200)
})

test('a renamed check does not stand in for a removed one of its own host', async () => {
  const { register, statusOf, checks } = await world()
  for (const id of ['a1', 'a2']) await register(id, a, alive(a))
  await statusOf(a, 'PUT service/deregister/a1')
  expect([await statusOf(a, 'PUT check/deregister/alive'), checks()]).toEqual([
    409,
    [`${a}/alive@a2=critical`],
  ])
})

test('of replicas that start together, the first keeps the ID until it has had the time to pass', async () => {
  const { register, from, statusOf, pass, nodes } = await world()
  await register('cart', a, ttl())
  await statusOf(a, 'PUT check/fail/service:cart?note=starting')
  await pass(9_000)
  expect(await from(b, 'PUT service/register', { ID: 'cart', Name: 'shop', ...ttl() })).toMatchObject({
    status: 409,
    text: expect.stringContaining('still starting'),
  })
  await pass(2_000)
  expect([await register('cart', b, ttl()), await register('cart', c, ttl()), nodes()]).toEqual([
    200,
    409,
    [b],
  ])
})

async function replaced(callers = [a, b]) {
  const made = await world()
  await made.register('cart', a, ttl({ Status: 'passing' }), callers[0])
  await made.statusOf(a, 'PUT check/fail/service:cart')
  expect(await made.register('cart', b, ttl({ Status: 'passing', TTL: '24h' }), callers[1])).toBe(200)
  return made
}

test.each([
  ['PUT service/deregister/cart', ''],
  ['PUT service/maintenance/cart?enable=true', ''],
  ['PUT check/deregister/service:cart', ''],
  ['PUT check/deregister/_service_maintenance:cart', ''],
  ['PUT check/register', { Name: 'more', ServiceID: 'cart', TTL: '1s' }],
  ['PUT check/pass/service:cart', ''],
  ['PUT check/warn/service:cart', ''],
  ['PUT check/fail/service:cart', ''],
  ['PUT check/update/service:cart', { Status: 'critical' }],
  ['PUT check/run/service:cart', ''],
  ['GET service/cart', ''],
  ['GET health/service/id/cart', ''],
])('%s is refused from the host that has lost the ID, and from its caller', async (line, body) => {
  const { from, checks } = await replaced([balancer, b])
  for (const caller of [a, balancer])
    expect(await from(caller, line, body)).toMatchObject({
      status: 409,
      text: expect.stringContaining('no longer'),
    })
  expect(checks()).toEqual([`${b}/service:cart=passing`])
  expect((await from(other, line, body)).status).not.toBe(409)
})

test('behind one address, heartbeats reach the successor, and a removal must name the host', async () => {
  const { statusOf } = await replaced([balancer, balancer])
  expect(await statusOf(balancer, 'PUT check/pass/service:cart')).toBe(200)
  expect(await statusOf(balancer, 'GET service/cart')).toBe(200)
  expect(await statusOf(balancer, 'PUT service/deregister/cart')).toBe(409)
  expect(await statusOf(`${b}, ${balancer}`, 'PUT service/deregister/cart')).toBe(200)
})

test('a former owner outlasts a restore and an election, and is forgotten after 15 silent minutes', async () => {
  const { statusOf, pass, registry, elect } = await replaced()
  await registry.restore(Readable.from([...registry.snapshot().content]))
  elect()
  for (const _ of [1, 2]) {
    await pass(14 * 60_000)
    expect(await statusOf(a, 'PUT check/pass/service:cart')).toBe(409)
  }
  await pass(16 * 60_000)
  expect(registry.state.table(formerTable).rows().size).toBe(0)
})

test('a host that was removed for failing cannot report for the next owner, until it has the ID again', async () => {
  const { register, statusOf, pass, nodes } = await world()
  await register('cart', a, ttl({ DeregisterCriticalServiceAfter: '1m' }))
  await pass(75_000)
  expect(nodes()).toEqual([])
  await register('cart', b, ttl())
  expect(await statusOf(a, 'PUT check/pass/service:cart')).toBe(409)
  await statusOf(b, 'PUT service/deregister/cart')
  await register('cart', c, ttl(), a)
  expect(await statusOf(a, 'PUT check/pass/service:cart')).toBe(200)
})

test('a repeated registration through a balancer writes nothing', async () => {
  const { register, registry } = await world()
  await register('cart', a, ttl(), balancer)
  const { index } = registry
  await register('cart', a, ttl(), balancer)
  const stored = Buffer.concat([...registry.snapshot().content]).includes(balancer)
  expect([registry.index, stored]).toEqual([index, true])
})

test("another service's check with the same ID neither blocks a token nor needs its permission", async () => {
  const { register, from, checks } = await world()
  await register('a', a, alive(a))
  await register('b', b, { Name: 'db' })
  const check = { Name: 'alive', ServiceID: 'b', TCP: `${b}:1`, Interval: '1h' }
  expect((await from(b, 'PUT check/register', check, 'db')).status).toBe(200)
  expect((await from(other, 'PUT check/deregister/alive', '', 'third')).status).toBe(403)
  expect((await from(other, 'PUT check/deregister/alive', '', 'shop')).status).toBe(200)
  expect(checks()).toEqual([`${b}/alive@b=critical`])
})

test('a host and the server that it talks to keep their own instances of an ID', async () => {
  const { register, statusOf, from, local, nodes } = await world()
  await register('exporter', '', {}, '127.0.0.1')
  await register('exporter', a)
  expect((await from(a, 'GET service/exporter')).json).toMatchObject({ Address: a })
  expect((await from(other, 'GET service/exporter')).json).toMatchObject({ Address: '' })
  await statusOf(a, 'PUT service/deregister/exporter')
  expect([nodes(), local.services().get('exporter')?.address]).toEqual([[], ''])
})

test('an ID of the cluster cannot move out of its networks', async () => {
  const { register, local } = await world()
  await register('cart', a)
  expect([await register('cart', '10.2.0.7'), local.services().size]).toEqual([409, 0])
})

test('a host cannot put the server into maintenance when it means itself', async () => {
  const { register, from, local } = await world()
  await register('cart', a)
  expect(await from(a, 'PUT maintenance?enable=true')).toMatchObject({
    status: 409,
    text: expect.stringContaining(`-node=${a}`),
  })
  expect(local.checks().size).toBe(0)
  expect((await from(other, 'PUT maintenance?enable=true')).status).toBe(200)
})

test('instances move with their checks and overrides when an agent takes the name of their node', async () => {
  const { register, statusOf, registry, checks, pass } = await world()
  await register('cart', a, ttl({ Status: 'passing' }))
  const origin = { accessorId: '', description: '', reason: '', setAt: 1 }
  const set = { parts: { weights: { passing: 0, warning: 0 } }, origin }
  registry.apply(changeOverrides([{ node: a, serviceId: 'cart', serviceName: 'shop', set }]))
  const node = aNode({ id: '11111111-1111-4111-8111-111111111111', name: a, address: a, meta: undefined })
  registry.apply({ type: 'register', node, skipNodeUpdate: false, service: undefined, checks: [] })
  registry.apply({ type: 'deregister', node: a, serviceId: 'cart', checkId: '' })
  await pass(1_000)
  expect(checks()).toEqual([`${a}-services/service:cart=passing`])
  expect(registry.state.table(overrideTable).rows().all()).toMatchObject([{ node: `${a}-services` }])
  expect(registry.state.instances('shop').run().value).toMatchObject([
    { service: { weights: { passing: 0 } } },
  ])
  expect(await statusOf(a, 'PUT service/deregister/cart')).toBe(200)
})
