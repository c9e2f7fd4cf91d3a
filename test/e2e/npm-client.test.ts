/** The npm package `consul`, a client that we did not write, against an agent in client mode. */
import Consul from 'consul'
import type { CheckOptions } from 'consul/lib/agent/check.js'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()
const cluster = new TestCluster(net)
const agent = cluster.client(5, 'app-1')
const consul = new Consul({ host: agent.host })

beforeAll(async () => {
  await cluster.start(agent)
})
afterAll(() => cluster.stop())

test('it registers a service, passes its check and finds it healthy', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const check = { name: 'beat', ttl: '1h' } as object as CheckOptions
  await consul.agent.service.register({ name: 'orders', id: 'orders-1', port: 7000, check })
  const before = (await consul.health.service({ service: 'orders', passing: true })) as unknown[]
  expect(before).toEqual([])

  await consul.agent.check.pass({ id: 'service:orders-1', note: 'alive' })
  // Its agent waits until the catalog has it, but no longer than 2 s.
  const found = await eventually('it is healthy', async () => {
    const [first] = (await consul.health.service({ service: 'orders', passing: true })) as object[]
    return first
  })
  expect(found).toMatchObject({ Node: { Node: 'app-1' }, Service: { ID: 'orders-1', Port: 7000 } })
  expect(Object.keys((await consul.agent.service.list()) as object)).toEqual(['orders-1'])

  await consul.agent.service.deregister('orders-1')
  await eventually('it is gone', async () => {
    return ((await consul.health.service('orders')) as object[]).length === 0
  })
})

test('it writes, compares, reads, lists and deletes keys', async () => {
  onTestFailed(() => console.log(cluster.output()))
  expect(await consul.kv.set('config/colour', 'green')).toBe(true)
  const stored = (await consul.kv.get('config/colour')) as { Value: string; ModifyIndex: number }
  expect(stored.Value).toBe('green')
  // This client turns the answer `false` into undefined.
  expect(await consul.kv.set({ key: 'config/colour', value: 'red', cas: 1 })).toBeUndefined()
  expect(await consul.kv.set({ key: 'config/colour', value: 'blue', cas: stored.ModifyIndex })).toBe(true)
  expect(await consul.kv.keys('config/')).toEqual(['config/colour'])
  expect(await consul.kv.del({ key: 'config', recurse: true })).toBe(true)
  expect(await consul.kv.get('config/colour')).toBeFalsy()
})

test('its watch sees a key appear and change, through an agent that only forwards', async () => {
  onTestFailed(() => console.log(cluster.output()))
  await consul.kv.set('watched', 'one')
  const watch = consul.watch({ method: consul.kv.get, options: { key: 'watched' } })
  // It reports a failed request, and repeats it.
  watch.on('error', () => {})
  const change = (): Promise<string> =>
    new Promise((resolve) => void watch.once('change', ({ Value }: { Value: string }) => resolve(Value)))
  expect(await change()).toBe('one')
  const next = change()
  await consul.kv.set('watched', 'two')
  expect(await next).toBe('two')
  watch.end()
})

test('it holds a lock by a session of its agent, and writes only as long as it does', async () => {
  onTestFailed(() => console.log(cluster.output()))
  // Not before the leader has noticed the host.
  const { ID: id } = await eventually('there is a session', () =>
    consul.session.create({ name: 'worker', ttl: '1h', lockdelay: '1ms' }),
  )
  expect(await consul.session.get(id)).toMatchObject({ Name: 'worker', Node: 'app-1', LockDelay: 1_000_000 })
  expect(await consul.kv.set({ key: 'job', value: 'mine', acquire: id })).toBe(true)
  const write = (value: string): Promise<unknown> => {
    const operations = [
      { KV: { Verb: 'check-session', Key: 'job', Session: id } },
      { KV: { Verb: 'set', Key: 'result', Value: Buffer.from(value).toString('base64') } },
    ]
    // Its types ask for an object, its code for the list itself.
    return consul.transaction.create(operations as never)
  }
  expect(await write('one')).toMatchObject({ Results: [{ KV: { Key: 'job' } }, { KV: { Key: 'result' } }] })
  expect(await consul.session.renew(id)).toMatchObject([{ ID: id }])
  await consul.session.destroy(id)
  await expect(write('two')).rejects.toMatchObject({ statusCode: 409 })
  expect(await consul.kv.get('result')).toMatchObject({ Value: 'one' })
  expect(await consul.session.node('app-1')).toEqual([])
})

test('it keeps bytes and flags, and reads a whole folder', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const value = Buffer.from([0, 255, 10])
  // Its types know text only, its code bytes too.
  expect(await consul.kv.set({ key: 'kept/bytes', value: value as never, flags: 42 })).toBe(true)
  expect(await consul.kv.set('kept/text', 'höflich')).toBe(true)
  expect(await consul.kv.get({ key: 'kept/bytes', raw: true })).toEqual(value)
  expect(await consul.kv.get({ key: 'kept/', recurse: true })).toMatchObject([
    { Key: 'kept/bytes', Flags: 42 },
    { Key: 'kept/text', Value: 'höflich' },
  ])
  expect(await consul.kv.keys({ key: 'kep', separator: '/' })).toEqual(['kept/'])
})

test('it writes nodes, services and checks to the catalog, and reads them in every way', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const service = { service: 'db', id: 'db-1', port: 5432, tags: ['primary'] }
  const check = { name: 'disk', serviceid: 'db-1', status: 'warning' }
  await consul.catalog.register({ node: 'outside', address: '10.0.0.1', service, check } as never)
  expect(await consul.catalog.datacenters()).toEqual(['dc1'])
  expect(await consul.catalog.service.list()).toMatchObject({ db: ['primary'] })
  expect(await consul.catalog.service.nodes({ service: 'db', tag: 'primary' })).toMatchObject([
    { Node: 'outside', ServiceID: 'db-1' },
  ])
  expect(await consul.catalog.node.services('outside')).toMatchObject({
    Services: { 'db-1': { Port: 5432 } },
  })
  expect(await consul.health.node('outside')).toMatchObject([{ Name: 'disk', Status: 'warning' }])
  expect(await consul.health.checks('db')).toMatchObject([{ Node: 'outside', ServiceID: 'db-1' }])
  expect(await consul.health.state('warning')).toMatchObject([{ CheckID: 'disk' }])
  await consul.catalog.deregister('outside')
  const nodes = (await consul.catalog.node.list()) as { Node: string }[]
  expect(nodes.map(({ Node }) => Node)).not.toContain('outside')
})

test('it looks after the agent: checks, maintenance, reload, joining and forcing out', async () => {
  onTestFailed(() => console.log(cluster.output()))
  await consul.agent.check.register({ name: 'disk', ttl: '1h' } as object as CheckOptions)
  await consul.agent.check.warn({ id: 'disk', note: 'nearly full' })
  expect(await consul.agent.check.list()).toMatchObject({
    disk: { Status: 'warning', Output: 'nearly full' },
  })
  await consul.agent.check.fail('disk')
  expect(await consul.agent.checks()).toMatchObject({ disk: { Status: 'critical' } })
  await consul.agent.check.deregister('disk')

  await consul.agent.maintenance({ enable: true, reason: 'new disk' })
  expect(await consul.agent.checks()).toMatchObject({ _node_maintenance: { Notes: 'new disk' } })
  await consul.agent.maintenance(false)
  await consul.agent.service.register('page')
  await consul.agent.service.maintenance({ id: 'page', enable: true })
  expect(Object.keys((await consul.agent.checks()) as object)).toEqual(['_service_maintenance:page'])
  await consul.agent.service.deregister('page')

  await consul.agent.reload()
  await consul.agent.join(cluster.host(2))
  await consul.agent.forceLeave('consul-1')
  expect(await consul.agent.self()).toMatchObject({ Config: { NodeName: 'app-1', Server: false } })
})

test('it fires an event and finds it in the list of its agent', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const fired = (await consul.event.fire('deploy', 'v2')) as { ID: string }
  const heard = await eventually('the agent heard of it', async () => {
    const events = (await consul.event.list('deploy')) as { ID: string; Payload: string }[]
    return events.find(({ ID }) => ID === fired.ID)
  })
  expect(heard.Payload).toBe('v2')
})

test('it keeps searches, changes, runs and explains them', async () => {
  onTestFailed(() => console.log(cluster.output()))
  await consul.catalog.register({ node: 'far', address: '10.0.0.2', service: { service: 'sought' } } as never)
  const search = { service: 'sought', onlypassing: true }
  const { ID: query } = (await consul.query.create({ name: 'found', service: search } as never)) as {
    ID: string
  }
  expect(await consul.query.list()).toMatchObject([{ ID: query, Name: 'found' }])
  await consul.query.update({ query, name: 'found', service: search, dns: { ttl: '5s' } } as never)
  expect(await consul.query.get(query)).toMatchObject({ DNS: { TTL: '5s' } })
  expect(await consul.query.execute('found')).toMatchObject({ Nodes: [{ Node: { Node: 'far' } }] })
  // It looks for a list, where Consul too answers with an object.
  expect(await consul.query.explain('found')).toBeUndefined()
  // Its types forget this one.
  const { query: queries } = consul as unknown as { query: { destroy(id: string): Promise<void> } }
  await queries.destroy(query)
  expect(await consul.query.list()).toEqual([])
})

test('it reads the members, the leader and the peers', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const members = (await consul.agent.members()) as { Name: string }[]
  expect(members.map(({ Name }) => Name).toSorted()).toEqual(['app-1', 'consul-1', 'consul-2', 'consul-3'])
  // There is none during an election.
  const leader = await eventually('there is a leader', () => consul.status.leader())
  expect(cluster.servers.map(({ host }) => `${host}:8300`)).toContain(leader)
  await eventually('there are three servers', async () => {
    return ((await consul.status.peers()) as string[]).length === 3
  })
})
