import { expect, test } from 'vitest'
import { inventoryCommands } from '../../../src/server/leader/inventory.ts'
import { failure } from '../../../src/base/failure.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { ask } from '../../support/api-world.ts'
import { clusterWorld } from './world.ts'

const [here, there] = ['10.1.0.7', '10.1.0.8']
const ttl = (Status: string, more: object = {}): object => ({ Check: { TTL: '10s', Status, ...more } })
const as = (token: string): Record<string, string> => ({ 'x-consul-token': token })

test.each([
  ['another host of the networks', here, {}, [here]],
  ['that host in the form of IPv6', `::ffff:${here}`, {}, [here]],
  ['a host with IPv6', 'FD00:0::7', {}, ['fd00--7']],
  ['the server itself', '10.1.0.1', {}, []],
  ['a host outside the networks', '10.2.0.7', {}, []],
  ['localhost', 'localhost', {}, []],
  ['no address, from another host', '', { 'x-forwarded-for': `${here}:4000, ${there}` }, [here]],
  ['no address, from the server', '', { 'x-forwarded-for': '127.0.0.1' }, []],
])('the address decides who owns a registration: %s', async (_, Address, headers, nodes) => {
  const world = await clusterWorld()
  expect((await world.send('PUT service/register', { Name: 'shop', Address }, headers)).status).toBe(200)
  expect(world.nodes()).toEqual(nodes)
  expect(world.local.services().has('shop')).toBe(nodes.length === 0)
})

test('a registration that the server has stored stays its own', async () => {
  const world = await clusterWorld()
  await world.register('a', '10.2.0.7')
  await world.register('a', here)
  expect([world.nodes(), world.local.services().get('a')?.address]).toEqual([[], here])
})

test('a repeated registration keeps the status and writes nothing', async () => {
  const world = await clusterWorld()
  await world.register('a', here, ttl('critical'))
  await world.send('PUT check/update/service:a', { Status: 'warning', Output: 'slow' })
  const { index } = world.registry
  await world.register('a', here, ttl('critical'))
  expect([world.checks(), world.registry.index]).toEqual([[`${here}/service:a=warning`], index])
})

test('checks come and go singly, and replace-existing-checks spares only maintenance', async () => {
  const world = await clusterWorld()
  await world.register('a', here, { Checks: [{ TTL: '5s' }, { TTL: '6s' }] })
  await world.send('PUT check/register', { Name: 'extra', ServiceID: 'a', TTL: '5s' })
  await world.send('PUT check/deregister/service:a:2')
  await world.send('PUT service/maintenance/a?enable=true&reason=why')
  const ids = async (): Promise<string[]> => Object.keys((await world.send('GET checks')).json as object)
  expect(await ids()).toEqual(['_service_maintenance:a', 'extra', 'service:a:1'])
  await world.send('PUT service/register?replace-existing-checks=true', {
    ID: 'a',
    Name: 'shop',
    Address: here,
    ...ttl('passing'),
  })
  expect(await ids()).toEqual(['_service_maintenance:a', 'service:a'])
  await world.send('PUT service/maintenance/a?enable=false')
  expect(world.checks()).toEqual([`${here}/service:a=passing`])
})

test('an ID that another address holds is refused, unless that instance is critical', async () => {
  const world = await clusterWorld()
  await world.register('a', here, ttl('passing'))
  await world.send('PUT service/maintenance/a?enable=true')
  expect(await world.register('a', there)).toMatchObject({ status: 409, text: expect.stringContaining(here) })
  expect((await world.register('b', there, ttl('passing', { CheckID: 'service:a' }))).status).toBe(409)
  await world.send('PUT check/fail/service:a')
  expect((await world.register('a', there, { Name: 'other' }, 'other')).status).toBe(403)
  await world.register('a', there, ttl('passing'))
  expect([world.nodes(), world.checks()]).toEqual([[there], [`${there}/service:a=passing`]])
})

test('of two hosts that register one ID at once, without an address, one is refused', async () => {
  const world = await clusterWorld()
  const write = world.registry.write.bind(world.registry)
  world.registry.write = (command) => new Promise((resolve) => setImmediate(() => resolve(write(command))))
  const from = (host: string) =>
    world.send('PUT service/register', { Name: 'shop' }, { 'x-forwarded-for': host })
  expect((await Promise.all([from(here), from(there)])).map(({ status }) => status)).toEqual([200, 409])
  expect(world.nodes()).toEqual([here])
})

test('instances that share a check ID each get their own check', async () => {
  const world = await clusterWorld()
  await world.register('a', here, ttl('critical', { CheckID: 'beat' }))
  await world.register('b', here, ttl('critical', { CheckID: 'beat' }))
  await world.register('c', there, { Check: { CheckID: 'beat', TCP: `${there}:1`, Interval: '1h' } })
  await world.send('PUT check/pass/beat')
  expect(world.checks()).toEqual([
    `${here}/beat=passing`,
    `${here}/beat@b=passing`,
    `${there}/beat@c=critical`,
  ])
  expect((await world.send('PUT check/pass/beat@c')).text).toContain('does not have associated TTL')
})

test.each([
  [{ Args: ['true'], Interval: '1s' }, 'no script checks'],
  [{ DockerContainerID: 'c', Args: ['true'], Interval: '1s' }, 'no docker checks'],
  [{ AliasService: 'b' }, 'no alias checks'],
  [{ OSService: 'b', Interval: '1s' }, 'no os_service checks'],
  [{ HTTP: 'http://0x7f.1/', Interval: '1s' }, 'it targets 127.0.0.1'],
  [{ TCP: ':80', Interval: '1s' }, 'it targets localhost'],
  [{ GRPC: '[::1]:80/shop', Interval: '1s' }, 'it targets ::1'],
  [{ CheckID: 'serfHealth', TTL: '1s' }, 'reserved'],
])('the check %j is refused, and nothing is registered', async (Check, reason) => {
  const world = await clusterWorld()
  expect(await world.register('a', here, { Check })).toMatchObject({
    status: 400,
    text: expect.stringContaining(reason),
  })
  expect([world.nodes(), world.local.services().size]).toEqual([[], 0])
})

test('instances outlast a direct registration of their node, and move when an agent owns it', async () => {
  const world = await clusterWorld()
  const node = aNode({ id: '', name: here, address: here, meta: undefined })
  const base = { type: 'register', node, skipNodeUpdate: false } as const
  await world.register('a', here, ttl('passing'))
  world.registry.apply({ ...base, service: aService({ id: 'manual' }), checks: [] })
  await world.pass(11_000)
  expect(world.checks()).toEqual([`${here}/service:a=critical`])
  expect(await world.register('a', here, { ...ttl('critical'), Port: 81 })).toMatchObject({ status: 200 })
  await world.send('PUT check/pass/service:a')
  expect([world.nodes(), world.checks()]).toEqual([[here], [`${here}/service:a=passing`]])
  world.registry.apply({ ...base, service: undefined, checks: [aCheck({ id: 'serfHealth', serviceId: '' })] })
  expect(world.checks()).toContain(`${here}-services/service:a=passing`)
})

test('the node of an agent is left alone, even if it has the address as its name', async () => {
  const world = await clusterWorld()
  const node = aNode({ id: '', name: here })
  world.registry.apply({
    type: 'register',
    node,
    skipNodeUpdate: false,
    service: aService({ id: 'a' }),
    checks: [],
  })
  await world.register('a', here)
  expect(world.nodes()).toEqual([here, `${here}-services`])
  await world.send('PUT service/deregister/a')
  expect([world.nodes(), world.registry.state.catalog.service(here, 'a')?.id]).toEqual([[here], 'a'])
})

test('a token needs service:write, and sees only its own services', async () => {
  const world = await clusterWorld()
  expect((await world.register('a', here, ttl('passing'), 'shop')).status).toBe(200)
  expect((await world.register('b', here, {}, 'other')).status).toBe(403)
  const lines = [
    'PUT check/fail/service:a',
    'PUT check/run/service:a',
    'PUT check/deregister/service:a',
    'PUT service/maintenance/a?enable=true',
    'PUT service/deregister/a',
    'GET service/a',
    'GET health/service/id/a',
    'GET health/service/name/shop',
  ]
  for (const line of lines)
    expect([line, (await world.send(line, '', as('other'))).status]).toEqual([line, 403])
  expect(
    (await world.send('PUT check/register', { Name: 'x', ServiceID: 'a', TTL: '1s' }, as('other'))).status,
  ).toBe(403)
  for (const list of ['services', 'checks'])
    expect((await world.send(`GET ${list}`, '', as('other'))).json).toEqual({})
  expect((await world.send('PUT check/warn/service:a', '', as('shop'))).status).toBe(200)
})

test('neither the catalog nor a list shows the headers of a check', async () => {
  const world = await clusterWorld()
  await world.register('a', here, {
    Check: { HTTP: `http://${here}/`, Interval: '1h', Header: { Authorization: ['hush'] } },
  })
  const answers = await Promise.all(
    ['checks', 'health/service/id/a'].map((path) => world.send(`GET ${path}`)),
  )
  const shown = [
    ...answers.map(({ text }) => text),
    JSON.stringify(world.registry.state.instances('shop').run()),
  ]
  for (const text of shown) expect([text.includes('service:a'), text.includes('hush')]).toEqual([true, false])
})

test("reads show the cluster's instances beside the server's own, without the server's checks", async () => {
  const world = await clusterWorld()
  await world.register('own', '')
  await world.send('PUT maintenance?enable=true')
  await world.register('a', here, { Tags: ['v1'], ...ttl('passing') })
  expect(Object.keys((await world.send('GET services')).json as object)).toEqual(['own', 'a'])
  expect(Object.keys((await world.send('GET services?filter=v1+in+Tags')).json as object)).toEqual(['a'])
  expect(await world.send('GET health/service/id/a')).toMatchObject({
    status: 200,
    json: { Checks: [{ Node: here }] },
  })
  const both = [{ AggregatedStatus: 'maintenance' }, { AggregatedStatus: 'passing' }]
  expect(await world.send('GET health/service/name/shop')).toMatchObject({ status: 503, json: both })
  const { ContentHash } = (await world.send('GET service/a')).json as { ContentHash: string }
  const waiting = world.send(`GET service/a?hash=${ContentHash}`)
  await world.pass(100)
  await world.register('a', here, { Port: 81 })
  expect((await waiting).json).toMatchObject({ Port: 81 })
})

test('without a leader, a server shows what it knows, and calls nothing absent', async () => {
  const world = await clusterWorld()
  await world.register('a', here)
  world.registry.readBarrier = () => Promise.reject(failure('raft.no-leader'))
  expect((await world.send('GET service/a')).status).toBe(200)
  expect((await world.send('GET services')).json).toHaveProperty('a')
  for (const line of ['GET service/b', 'GET health/service/name/b', 'PUT check/pass/b'])
    expect((await world.send(line)).text).toBe('No cluster leader')
})

test('only servers can use the paths between them', async () => {
  const world = await clusterWorld()
  await world.register('a', here, ttl('passing'))
  await world.pass(500)
  const folder = '/v1/internal/cluster-services'
  const Index = world.registry.state.catalog.check(here, 'service:a')?.modifyIndex
  const body = { Results: [{ Node: here, CheckID: 'service:a', Index, Status: 'critical' }] }
  const report = (secret = '') =>
    ask(world.leader, `PUT ${folder}/results`, { body, headers: { 'x-proconsul-server-secret': secret } })
  expect([(await report()).status, (await report('guess')).status]).toEqual([403, 403])
  expect((await ask(world.leader, `PUT ${folder}/agent/check/fail/service:a`)).status).toBe(404)
  expect(world.checks()).toEqual([`${here}/service:a=passing`])
  await report(world.registry.state.metadata('server-secret'))
  expect(world.checks()).toEqual([`${here}/service:a=critical`])
})

test('a repeated registration restarts the time until a critical instance is removed', async () => {
  const world = await clusterWorld()
  const check = ttl('critical', { DeregisterCriticalServiceAfter: '1m' })
  for (let times = 0; times < 2; times++) {
    await world.register('a', here, check)
    await world.pass(55_000)
  }
  expect(world.checks()).toEqual([`${here}/service:a=critical`])
  await world.pass(10_000)
  expect(world.checks()).toEqual([])
})

test('with EnableTagOverride, a registration sets its tags, and check results keep those of the catalog', async () => {
  const world = await clusterWorld()
  const stored = () => world.registry.state.catalog.service(here, 'a')
  await world.register('a', here, { ...ttl('critical'), Tags: ['ours'], EnableTagOverride: true })
  const service = aService({
    id: 'a',
    name: 'shop',
    address: here,
    tags: ['theirs'],
    enableTagOverride: true,
  })
  world.registry.apply({
    type: 'register',
    node: aNode({ name: here }),
    skipNodeUpdate: true,
    service,
    checks: [],
  })
  await world.send('PUT check/pass/service:a')
  await world.send('PUT check/register', { Name: 'more', ServiceID: 'a', TTL: '10s' })
  await world.pass(11_000)
  expect(stored()?.tags).toEqual(['theirs'])
  await world.register('a', here, { Tags: ['ours'], EnableTagOverride: true })
  expect(stored()?.tags).toEqual(['ours'])
})

test('an agent that takes the name of a cluster node neither owns its instances nor removes them', async () => {
  const { registry, register } = await clusterWorld()
  await register('a', here, ttl('passing'))
  const node = aNode({
    id: '11111111-1111-4111-8111-111111111111',
    name: here,
    address: here,
    meta: undefined,
  })
  const same = { service: aService({ id: 'a' }), checks: [aCheck({ id: 'service:a', serviceId: 'a' })] }
  registry.apply({ type: 'register', node, skipNodeUpdate: false, byAgent: 'keep-tags', ...same })
  const nothing = { serviceIds: [], checkIds: [], hasLostData: true, isFirst: true }
  for (const name of ['n1', here])
    expect(inventoryCommands(registry.state, name, nothing, { isReplaced: true })).toEqual([])
  const { catalog } = registry.state
  const moved = [catalog.service(`${here}-services`, 'a'), catalog.check(`${here}-services`, 'service:a')]
  expect(moved.map((each) => each && 'isOwned' in each)).toEqual([false, false])
})
