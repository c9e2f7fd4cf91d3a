/** Three servers with HTTP threads, a client agent, and a second datacenter. The tests build on each other. */
import { rmSync, writeFileSync } from 'node:fs'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { AgentProcess, run } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { TestCluster } from '../../support/test-cluster.ts'
import { becomes, conditionsOf, create, send, unknown, unsupported } from './world.ts'

const cluster = new TestCluster(await claimNet(), ['-hcl=performance { http_threads = 1 }'])
const client = cluster.client(4, 'client', ['-hcl=http_config { block_endpoints = ["/v1/kv/secret"] }'])
const server = cluster.servers[0] as AgentProcess
const names = ['default', 'dev', 'prod']
const values = (agent: AgentProcess, key = 'a') =>
  Promise.all(names.map(async (name) => (await send(agent, `GET /ns/${name}/v1/kv/${key}?raw`)).text))

async function single(number: number, flags: readonly string[]) {
  const own = ['-server', '-bootstrap-expect=1', `-data-dir=${cluster.dataDir(number)}`]
  const agent = new AgentProcess(cluster.host(number), `s${number}`, [...own, ...flags])
  onTestFinished(async () => {
    await agent.kill()
  })
  await agent.start()
  await eventually('it is in its catalog', () => agent.get(`/v1/catalog/node/${agent.name}`))
  return agent
}

beforeAll(async () => {
  await cluster.start(client)
  await create(client, 'dev', 'prod')
})
afterAll(() => cluster.stop())

test('the path, the parameter and the header each choose, and repeated reads never cross over', async () => {
  await client.put('/v1/kv/a', 'default')
  await client.put('/v1/kv/a?ns=dev', 'dev')
  await send(client, 'PUT /v1/kv/a', 'prod', { 'X-Consul-Namespace': 'prod' })
  for (const agent of [client, server, server, server]) expect(await values(agent)).toEqual(names)
  await client.put('/ns/dev/v1/kv/a', 'changed')
  expect(await values(server)).toEqual(['default', 'changed', 'prod'])
  await client.put('/ns/dev/v1/kv/a', 'dev')
  expect(await send(client, 'GET /ns/dev/v1/kv/a')).toMatchObject({
    namespace: 'dev',
    json: [{ Namespace: 'dev' }],
  })
  expect((await send(client, 'GET /ns/default/v1/kv/a')).text).not.toContain('Namespace')
  expect(await send(client, 'GET /ns/dev/v1/kv/absent')).toMatchObject({ status: 404, namespace: 'dev' })
  for (const agent of [client, server])
    expect(await send(agent, 'GET /ns/typo/v1/kv/a?stale')).toMatchObject(unknown)
})

test('guards match without the prefix, and redirects keep it', async () => {
  expect((await send(client, 'GET /ns/dev/v1/kv/secret')).status).toBe(403)
  for (const [target, location] of [
    ['/ns/dev/v1/kv//a', '/ns/dev/v1/kv/a'],
    ['/ns/dev//v1/kv/a', '/ns/dev/v1/kv/a'],
    ['/v1/kv?ns=dev&keys', '/ns/dev/v1/kv/?keys'],
  ])
    expect((await send(client, `GET ${target}`)).header('location')).toBe(location)
  for (const path of ['/ns/dev/v1/kv//', '/ns/dev//v1/kv//'])
    expect((await send(client, `DELETE ${path}?recurse`)).text).toContain('Missing key name')
})

test('a deletion needs force, fails waiting readers, and leaves nothing to a successor', async () => {
  await create(client, 'brief')
  await client.put('/ns/brief/v1/kv/a', 'old')
  await send(server, 'GET /ns/brief/v1/kv/a')
  const { index } = await send(server, 'GET /ns/brief/v1/kv/a')
  const waiting = [client, server].map((agent) => send(agent, `GET /ns/brief/v1/kv/a?index=${index}`))
  const stream = await fetch(`http://${client.host}:8500/ns/brief/v1/watch/kv/a`)
  const broken = stream.text().catch(() => 'broken')
  expect(await send(client, 'DELETE /v1/namespace/brief?force=false')).toMatchObject({ status: 409 })
  expect(await send(client, 'DELETE /v1/namespace/brief?force')).toMatchObject({ status: 200, text: '' })
  expect(await Promise.all([...waiting, broken])).toMatchObject([unknown, unknown, 'broken'])
  expect(await send(server, 'GET /ns/brief/v1/kv/a')).toMatchObject(unknown)
  await create(client, 'brief')
  const fresh = await send(client, `GET /ns/brief/v1/kv/a?index=${index}`)
  expect([fresh.status, fresh.index > index]).toEqual([404, true])
})

test('a full namespace keeps its locks, and stops no write in another', async () => {
  await client.put('/v1/namespace/brief', { MaxBytes: 2 ** 20 })
  let count = 0
  for (const bytes of [100_000, 5_000, 100])
    while ((await send(client, `PUT /ns/brief/v1/kv/${++count}`, Buffer.alloc(bytes))).status === 200)
      expect(count).toBeLessThan(200)
  const refused = await send(client, 'PUT /ns/brief/v1/kv/more', Buffer.alloc(5_000))
  expect([refused.status, refused.text]).toEqual([507, expect.stringContaining('namespace "brief" uses')])
  const { ID } = JSON.parse(await client.put('/ns/brief/v1/session/create'))
  expect(await client.put(`/ns/brief/v1/kv/lock?acquire=${ID}`)).toBe('true')
  for (const name of names) await client.put(`/ns/${name}/v1/kv/large`, 'x'.repeat(100_000))
  expect(await conditionsOf(await cluster.leader())).toContain('namespace-full')
  await client.put('/v1/namespace/brief', { Description: 'keeps its limit' })
  expect(await client.get('/v1/namespace/brief')).toMatchObject({
    Usage: { LimitBytes: 2 ** 20, Sessions: 1 },
  })
  await client.put('/v1/namespace/brief', { MaxBytes: 0 })
  await client.put('/ns/brief/v1/kv/more', 'x'.repeat(5_000))
})

test('a backup restores all namespaces, here and in a new cluster, but not below their format level', async () => {
  const { bytes } = await send(client, 'GET /ns/dev/v1/snapshot')
  await client.put('/ns/dev/v1/kv/a', 'later')
  await send(client, 'DELETE /v1/namespace/prod?force')
  await create(client, 'newer')
  expect(await send(client, 'GET /v1/snapshot?format=consul')).toMatchObject(unsupported)
  expect(await send(client, 'PUT /ns/dev/v1/snapshot?force', bytes)).toMatchObject(unsupported)
  expect(await send(client, 'PUT /v1/snapshot', bytes)).toMatchObject({
    status: 409,
    code: 'namespace.not-empty',
  })
  expect((await send(client, 'PUT /v1/snapshot?force&ns=stray', bytes)).status).toBe(200)
  expect(await values(client)).toEqual(names)
  expect(await send(client, 'GET /ns/newer/v1/kv/a')).toMatchObject(unknown)

  const file = `${cluster.dataDir(9)}.snap`
  writeFileSync(file, bytes)
  expect((await run(['snapshot', 'inspect', file])).stdout).toMatch(/ Namespace +Count +Size[^]* prod /)
  expect((await run(['snapshot', 'decode', file])).stdout).toContain(
    '{"Type":"KVS","Namespace":"dev","Data":',
  )
  expect(await values(await single(5, [`-bootstrap-snapshot=${file}`]))).toEqual(names)
})

test('each datacenter has its own namespaces', async () => {
  const west = await single(7, ['-datacenter=west', `-retry-join-wan=${server.host}`])
  await create(west, 'far', 'prod')
  for (const each of cluster.servers)
    await eventually('west is reached', () => each.put('/v1/kv/seen?dc=west'))
  await client.put('/ns/far/v1/kv/a?dc=west', 'far')
  expect((await send(west, 'GET /ns/far/v1/kv/a?raw')).text).toBe('far')
  expect(await send(client, 'GET /ns/dev/v1/kv/a?dc=west')).toMatchObject(unknown)

  for (const ns of ['default', 'prod'])
    await west.put(`/v1/catalog/register?ns=${ns}`, {
      Node: ns,
      Address: '10.0.0.1',
      Service: { Service: 'web' },
    })
  await send(client, 'POST /ns/prod/v1/query', {
    Name: 'q',
    Service: { Service: 'web', Failover: { Datacenters: ['west'] } },
  })
  expect(await client.get('/ns/prod/v1/query/q/execute')).toMatchObject({
    Namespace: 'prod',
    Nodes: [{ Node: { Node: 'prod' } }],
  })
})

test('three busy namespaces lose and repeat no write when the leader is killed', async () => {
  const leader = await cluster.leader()
  const count = 120
  await Promise.all(
    names.map(async (name) => {
      for (let at = 0; at < count; at++) {
        if (name === 'dev' && at === count / 2) void leader.kill()
        expect(await client.put(`/ns/${name}/v1/kv/busy/${at}?cas=0`, name)).toBe('true')
      }
      expect(await client.get(`/ns/${name}/v1/kv/busy/?keys`)).toHaveLength(count)
    }),
  )
  await leader.start()
  await cluster.ready()
})

test('a wiped follower gets all namespaces from a Raft snapshot', async () => {
  const leader = await cluster.leader()
  const follower = cluster.servers.findLast((each) => each !== leader) as AgentProcess
  await follower.kill()
  rmSync(follower.dataDir, { recursive: true })
  for (let at = 0; at < 200; at++) await send(leader, 'PUT /ns/dev/v1/kv/large', Buffer.alloc(500_000, at))
  await follower.start()
  await cluster.ready()
  await becomes(() => conditionsOf(follower), expect.not.stringContaining('catching-up'))
  expect(follower.output).toContain('installed a snapshot from the leader')
  await Promise.all(cluster.servers.filter((each) => each !== follower).map((each) => each.kill()))
  const stale = (name: string) =>
    send(follower, `GET /ns/${name}/v1/kv/busy/99?raw&stale`).then(({ text }) => text)
  await becomes(() => Promise.all(names.map(stale)), names)
  expect(cluster.output()).not.toContain('diverged')
})
