/** A client agent of Consul in front of our servers, asking about another of our datacenters. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, run, type Outcome } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { ConsulProcess } from './consul-process.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-consul-datacenters-'))
const east = new AgentProcess(`${net}.1`, 'east-1', ['-dev', '-datacenter=east', '-accept-consul-agents'])
const west = new AgentProcess(`${net}.2`, 'west-1', [
  '-dev',
  '-datacenter=west',
  `-retry-join-wan=${east.host}`,
])
const client = new ConsulProcess(`${net}.3`, 'web-1', [
  '-datacenter=east',
  `-data-dir=${join(folder, 'data')}`,
  `-retry-join=${east.host}`,
  '-retry-interval=1s',
])
const agents = [east, west, client]
const dns = new DnsClient(client.host)

beforeAll(async () => {
  await Promise.all(agents.map((agent) => agent.start()))
  await eventually('the agent reaches both datacenters', async () => {
    const datacenters = await client.get<string[]>('/v1/catalog/datacenters')
    return datacenters.length === 2 && (await client.put('/v1/kv/ready?dc=west', 'yes')) === 'true'
  })
  await eventually('the other one has its server in the catalog', async () => {
    return (await west.get<unknown[]>('/v1/catalog/nodes')).length === 1
  })
  const service = { ID: 'shop-1', Service: 'shop', Address: '10.2.0.1', Port: 8080 }
  await west.put('/v1/catalog/register', { Node: 'shelf', Address: '10.2.0.9', Service: service })
})
beforeEach(() => {
  onTestFailed(() => console.log(...agents.map(({ name, output }) => `\n--- ${name}\n${output}`)))
})
afterAll(async () => {
  await Promise.all(agents.map((agent) => agent.kill()))
  rmSync(folder, { recursive: true })
})

interface Instance {
  readonly Node: { readonly Node: string; readonly Datacenter: string }
}

test('it lists both datacenters, its own first', async () => {
  expect(await client.get('/v1/catalog/datacenters')).toEqual(['east', 'west'])
  await eventually('it knows how far away they are', async () => {
    const areas = await client.get<{ Datacenter: string }[]>('/v1/coordinate/datacenters')
    return areas.length === 2
  })
})

test('it finds services, nodes and keys of the datacenter that is named', async () => {
  const [found] = await client.get<Instance[]>('/v1/health/service/shop?dc=west')
  expect(found).toMatchObject({ Node: { Node: 'shelf', Datacenter: 'west' } })
  expect(await client.get('/v1/health/service/shop')).toEqual([])
  expect(await client.get('/v1/catalog/nodes?dc=west')).toMatchObject([{ Node: 'shelf' }, { Node: 'west-1' }])
  await client.put('/v1/kv/colour?dc=west', 'green')
  expect((await west.api.request('GET', '/v1/kv/colour', { query: 'raw' })).body.toString()).toBe('green')
  expect((await client.api.request('GET', '/v1/kv/colour')).status).toBe(404)
})

test('a blocking query waits for a change in the other datacenter', async () => {
  const before = await client.api.request('GET', '/v1/health/service/bakery', { query: 'dc=west' })
  const index = String(before.headers['x-consul-index'])
  const waiting = client.api.request('GET', '/v1/health/service/bakery', {
    query: `dc=west&wait=10m&index=${index}`,
  })
  const service = { Service: 'bakery', Port: 81 }
  await west.put('/v1/catalog/register', { Node: 'shelf', Address: '10.2.0.9', Service: service })
  expect(JSON.parse((await waiting).body.toString())).toMatchObject([{ Node: { Node: 'shelf' } }])
})

test('an unknown datacenter is an error', async () => {
  const { status, body } = await client.api.request('GET', '/v1/kv/colour', { query: 'dc=north' })
  expect([status, body.toString()]).toEqual([500, 'rpc error making call: No path to datacenter'])
})

test('DNS has services and nodes of both', async () => {
  const dataOf = async (name: string, type: 'A' | 'SRV' = 'A'): Promise<string[]> =>
    (await dns.ask({ name, type })).answers.map(({ data }) => data)
  expect(await dataOf('shop.service.west.consul')).toEqual(['10.2.0.1'])
  expect(await dataOf('shop.service.west.consul', 'SRV')).toEqual(['1 1 8080 0a020001.addr.west.consul.'])
  expect(await dataOf('shelf.node.west.consul')).toEqual(['10.2.0.9'])
  expect(await dataOf('shop.service.consul')).toEqual([])
})

test('a prepared query finds a service in the next datacenter', async () => {
  const failover = { Failover: { Datacenters: ['west'] } }
  await client.api.request('POST', '/v1/query', {
    body: JSON.stringify({ Name: 'shop', Service: { Service: 'shop', ...failover } }),
  })
  expect(await client.get('/v1/query/shop/execute')).toMatchObject({
    Datacenter: 'west',
    Failovers: 1,
    Nodes: [{ Node: { Node: 'shelf' }, Service: { ID: 'shop-1' } }],
  })
  expect((await dns.ask({ name: 'shop.query.consul', type: 'A' })).answers).toMatchObject([
    { data: '10.2.0.1' },
  ])
})

test('its commands reach the other datacenter', async () => {
  const ask = (...args: string[]): Promise<Outcome> =>
    run(args, { CONSUL_HTTP_ADDR: `${client.host}:8500` }, client.program)
  expect((await ask('catalog', 'services', '-datacenter=west')).stdout).toContain('shop\n')
  const backup = join(folder, 'west.snap')
  expect(await ask('snapshot', 'save', '-datacenter=west', backup)).toMatchObject({ stderr: '', code: 0 })
  expect((await ask('snapshot', 'inspect', backup)).code).toBe(0)
})
