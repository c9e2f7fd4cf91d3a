/** Features that the leader or an agent runs once for each namespace, with the same names in two. The tests build on each other. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { FakeApi } from '../../features/kubernetes/fake-api.ts'
import { anEndpoint, aService, aSlice } from '../../features/kubernetes/objects.ts'
import { Folder } from '../../interop/program.ts'
import type { AgentProcess } from '../../support/agent-process.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { TestCluster } from '../../support/test-cluster.ts'
import { becomes, create, dig, send, unknown } from './world.ts'

const net = await claimNet()
const host = `${net}.20`
const folder = new Folder()
const kubeconfig = `${folder.path}/kubeconfig`
const cluster = new TestCluster(net, [
  `-hcl=cluster_services { enabled = true, allowed_cidrs = ["${net}.0/24"] }`,
])
const both = ['dev', 'prod']
const syncs = both.map((name, index) =>
  cluster.client(11 + index, `sync-${name}`, [
    `-hcl=default_namespace = "${name}"`,
    `-hcl=kubernetes { register = true, node = "k8s", export_namespace = "default", kubeconfig = "${kubeconfig}" }`,
  ]),
)
const failing = new Set<string>()
const target = createServer(({ url = '' }, response) =>
  response.writeHead(failing.has(url) ? 500 : 200).end(),
)
let kubernetes: FakeApi
/** A follower at first, so that requests are forwarded. */
let server: AgentProcess

const register = (namespace: string, Name: string, more: object = {}) =>
  server.put(`/ns/${namespace}/v1/agent/service/register`, { Name, Address: host, Port: 8080, ...more })
const report = (namespace: string, result: 'pass' | 'fail', id: string) =>
  server.put(`/ns/${namespace}/v1/agent/check/${result}/service:${id}`)
const drain = (namespace: string, ServiceID: string, TTL: string) =>
  server.put(`/ns/${namespace}/v1/catalog/override`, { Node: host, ServiceID, Maintenance: 'disks', TTL })

/** Waits until so many instances get traffic, and none in `default`. */
function serves(service: string, { dev, prod }: { dev: number; prod: number }) {
  const count = async (name: string) =>
    (await server.get<object[]>(`/ns/${name}/v1/health/service/${service}?passing`)).length
  return becomes(() => Promise.all([...both, 'default'].map(count)), [dev, prod, 0])
}

beforeAll(async () => {
  kubernetes = await FakeApi.start(kubeconfig, host)
  await once(target.listen(8080, host), 'listening')
  // The syncs start before their namespaces exist.
  await cluster.start()
  await Promise.all(syncs.map((agent) => agent.start()))
  const leader = await cluster.leader()
  server = cluster.servers.find((each) => each !== leader) as AgentProcess
  await create(server, ...both)
})
beforeEach(() => onTestFailed(() => console.log(cluster.output())))
afterAll(async () => {
  await cluster.stop()
  await kubernetes.stop()
  target.close()
  folder.remove()
})

test('cluster services with one ID have their own heartbeats, at any server', async () => {
  for (const name of both) await register(name, 'beat', { Check: { TTL: '1h' } })
  for (const each of cluster.servers) await each.put('/ns/dev/v1/agent/check/pass/service:beat')
  await serves('beat', { dev: 1, prod: 0 })
  expect(await server.get('/ns/dev/v1/catalog/service/beat')).toMatchObject([
    { Node: host, Namespace: 'dev' },
  ])
  expect(await send(server, 'PUT /v1/agent/check/pass/service:beat')).toMatchObject({ status: 404 })
  expect(
    await send(server, 'PUT /ns/typo/v1/agent/service/register', { Name: 'beat', Address: host }),
  ).toMatchObject(unknown)

  await report('prod', 'pass', 'beat')
  await register('dev', 'beat', { Check: { TTL: '1s' } })
  await report('dev', 'pass', 'beat')
  await serves('beat', { dev: 0, prod: 1 })
  await server.put('/ns/dev/v1/agent/service/deregister/beat')
  expect(await server.get('/ns/dev/v1/agent/services')).toEqual({})
  expect(await server.get('/ns/prod/v1/agent/services')).toMatchObject({ beat: { Namespace: 'prod' } })
})

test('the cluster runs the HTTP checks of each namespace', async () => {
  for (const name of both)
    await register(name, 'web', { Check: { HTTP: `http://${host}:8080/${name}`, Interval: '1s' } })
  await serves('web', { dev: 1, prod: 1 })
  failing.add('/dev')
  await serves('web', { dev: 0, prod: 1 })
})

test('an override applies and expires in its own namespace', async () => {
  for (const name of both) await register(name, 'cart')
  await drain('prod', 'cart', '1h')
  await serves('cart', { dev: 1, prod: 0 })
  await drain('dev', 'cart', '1s')
  await becomes(() => server.get('/ns/dev/v1/catalog/overrides'), [])
  await serves('cart', { dev: 1, prod: 0 })
})

test('protection counts the instances of one namespace, and ends there', async () => {
  const ids = ['shop-1', 'shop-2', 'shop-3']
  for (const [name, duration] of Object.entries({ dev: '1s', prod: '1h' })) {
    const Meta = { 'protect-threshold': '0.5', 'protect-duration': duration }
    for (const ID of ids) await register(name, 'shop', { ID, Meta, Check: { TTL: '1h', Status: 'passing' } })
  }
  // Four of all six instances are still up, but only one of those in prod.
  for (const id of ids.slice(1)) await report('prod', 'fail', id)
  await serves('shop', { dev: 3, prod: 3 })
  for (const id of ids.slice(1)) await report('dev', 'fail', id)
  await serves('shop', { dev: 1, prod: 3 })
})

test("the Kubernetes sync registers pods in its agent's default namespace", async () => {
  kubernetes.put(aService('web'), aSlice('web', [anEndpoint('web-7')]))
  await serves('web-shop', { dev: 1, prod: 1 })
  for (const agent of syncs) await becomes(() => dig(agent, 'web-shop.service.consul'), '10.1.0.7')
  expect(await server.get('/v1/kv/?keys')).toEqual([])
})

test('the syncs of two namespaces export their own services, and leave those of the other alone', async () => {
  const exported = async () =>
    kubernetes
      .list('services')
      .map(({ metadata }) => metadata.name)
      .filter((name) => name.startsWith('db-'))
      .toSorted()
  for (const name of ['default', ...both]) {
    const Service = { Service: `db-${name}`, Port: 5432, Tags: ['k8s-export'] }
    await server.put(`/ns/${name}/v1/catalog/register`, { Node: 'db', Address: '10.0.0.7', Service })
  }
  await becomes(exported, ['db-dev', 'db-prod'])
  await server.put('/ns/dev/v1/catalog/deregister', { Node: 'db' })
  await becomes(async () => JSON.stringify(kubernetes.list('endpointslices')).split('10.0.0.7').length - 1, 1)
  expect(await exported()).toContain('db-prod')
  expect(kubernetes.writes.filter((write) => write === 'POST services')).toHaveLength(2)
})

test("after a change of its default namespace, an agent moves the sync's instances", async () => {
  const startIn = async (name: string): Promise<AgentProcess> => {
    const agent = cluster.client(13, 'mover', [
      `-hcl=default_namespace = "${name}"`,
      `-hcl=kubernetes { register = true, node = "moved", service_prefix = "moved-", kubeconfig = "${kubeconfig}" }`,
    ])
    await agent.start()
    return agent
  }
  const before = await startIn('dev')
  await serves('moved-web-shop', { dev: 1, prod: 0 })
  await before.kill()
  await startIn('prod')
  await serves('moved-web-shop', { dev: 0, prod: 1 })
  await serves('web-shop', { dev: 1, prod: 1 })
})

test('a new leader takes over the checks and timers of every namespace', async () => {
  const leader = await cluster.leader()
  const others = cluster.servers.filter((each) => each !== leader)
  server = others[0] as AgentProcess
  await register('dev', 'beat', { Check: { TTL: '3s', Status: 'passing' } })
  await drain('dev', 'cart', '3s')
  await leader.kill()
  failing.clear()
  failing.add('/prod')
  kubernetes.put(aSlice('web', [anEndpoint('web-7'), anEndpoint('web-8')]))
  await cluster.leader(others)

  await serves('web', { dev: 1, prod: 0 })
  await serves('beat', { dev: 0, prod: 1 })
  await serves('cart', { dev: 1, prod: 0 })
  await serves('shop', { dev: 1, prod: 3 })
  await serves('web-shop', { dev: 2, prod: 2 })
})
