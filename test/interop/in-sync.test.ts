/**
 * A client agent of Consul compares everything it has registered with the catalog, each minute or two, and writes again what
 * differs. With hundreds of them, that would be the load of the cluster.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { ConsulProcess } from './consul-process.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-in-sync-'))
/** Consul chooses the time of the first run by chance, within the interval: not during this test. */
const later = { interval: '10000h', status: 'passing' }
const services = [
  { id: 'nothing', name: 'nothing' },
  { id: 'empty', name: 'empty', tags: [], meta: {}, tagged_addresses: {}, port: 81 },
  {
    id: 'everything',
    name: 'everything',
    tags: ['a', ''],
    meta: { empty: '', x: '1' },
    address: '10.0.0.1',
    port: 82,
    tagged_addresses: { lan: { address: '10.0.0.1', port: 1 } },
    weights: { passing: 2, warning: 0 },
    enable_tag_override: true,
    checks: [{ name: 'ttl', ttl: '24h', status: 'passing' }],
  },
  { id: 'no-sidecar', name: 'no-sidecar', port: 83, connect: {} },
  { id: 'native', name: 'native', port: 84, connect: { native: true } },
  {
    id: 'proxy',
    name: 'proxy',
    kind: 'connect-proxy',
    port: 86,
    proxy: {
      destination_service_name: 'empty',
      mesh_gateway: { mode: 'local' },
      // Consul's agents never find a number in `config` unchanged, not even with Consul's servers.
      config: { protocol: 'http', envoy_stats_tags: ['a=b', 'c=d'] },
      upstreams: [{ destination_name: 'db', local_bind_port: 9191, config: { protocol: 'grpc' } }],
      expose: { paths: [{ path: '/metrics', listener_port: 9102, local_path_port: 81 }] },
    },
  },
  { id: 'ingress', name: 'ingress', kind: 'ingress-gateway' },
  {
    id: 'checked',
    name: 'checked',
    tags: [],
    port: 85,
    checks: [
      { name: 'http', http: `http://${net}.2:8500/`, header: { A: ['b'] }, ...later },
      { name: 'tcp', tcp: `${net}.2:8500`, timeout: '1s', notes: 'of a port', ...later },
      { name: 'grpc', grpc: `${net}.2:1`, ...later },
      { name: 'script', args: ['true'], ...later },
    ],
  },
]
const checks = [{ id: 'host', name: 'host', ttl: '24h' }]
const settings = { services, checks, enable_script_checks: true, node_meta: { empty: '', rack: '1' } }
const file = join(folder, 'web-1.json')

const server = new AgentProcess(`${net}.1`, 'server-1', ['-dev', '-accept-consul-agents'])
const client = new ConsulProcess(`${net}.2`, 'web-1', [
  `-data-dir=${join(folder, 'data')}`,
  `-config-file=${file}`,
  `-retry-join=${server.host}`,
  '-retry-interval=1s',
  '-log-level=debug',
])

beforeAll(async () => {
  writeFileSync(file, JSON.stringify(settings))
  await server.start()
})
afterAll(async () => {
  await Promise.all([server, client].map((agent) => agent.kill()))
  rmSync(folder, { recursive: true })
})

/** `Synced service: service=web` */
const written = (): readonly string[] => client.output.match(/Synced (node|service|check).*/g) ?? []
const found = (): number => new Set(client.output.match(/(Node info|Service|Check) in sync.*/g)).size
const records = 1 + services.length + 6

test('it finds everything as it registered it, also after a restart', async () => {
  onTestFailed(() => console.log(server.output, client.output))
  await eventually('the cluster has its format level', () =>
    server.output.includes('raised the format level'),
  )
  await client.start()
  const inFiles = ['node info', ...services.map(({ id }) => `service=${id}`), 'check=host']
  await eventually('the agent has registered everything', () =>
    inFiles.every((record) => written().some((line) => line.includes(record))),
  )
  await client.kill()
  client.output = ''
  await client.start()
  await eventually('the agent has compared everything', () => found() >= records)
  // It writes its node once after each start, whatever the catalog has.
  expect(written()).toEqual(['Synced node info'])
})

test('it shows overrides to programs, and does not see them when it compares', async () => {
  onTestFailed(() => console.log(server.output, client.output))
  const change = { Maintenance: 'dump', Weights: { Passing: 0 }, Tags: ['canary'], Meta: { x: '2' } }
  await server.put('/v1/catalog/override', [
    { Node: 'web-1', Maintenance: 'disks' },
    ...services.map(({ id }) => ({ Node: 'web-1', ServiceID: id, ...change })),
  ])
  await client.kill()
  client.output = ''
  await client.start()
  await eventually('the agent has compared everything', () => found() >= records)
  expect(written()).toEqual(['Synced node info'])
  expect(client.output).not.toContain('Deregistered')
  expect(await client.get('/v1/agent/service/everything')).toMatchObject({ Tags: ['a', ''] })
  const Service = { Tags: ['canary'], Weights: { Passing: 0, Warning: 0 } }
  const Checks = [{ Notes: 'disks' }, {}, {}, { Notes: 'dump', Status: 'critical' }]
  for (const query of ['', '?index=1']) {
    expect(await client.get(`/v1/health/service/empty${query}`)).toMatchObject([{ Service, Checks }])
  }
  expect(await client.get('/v1/catalog/node/web-1?stale')).toMatchObject({ Services: { empty: Service } })
})

test('its proxies are part of the mesh, also in the events that it subscribes to', async () => {
  const Proxy = {
    DestinationServiceName: 'empty',
    Config: { protocol: 'http', envoy_stats_tags: ['a=b', 'c=d'] },
    Upstreams: [{ DestinationName: 'db', LocalBindPort: 9191, Config: { protocol: 'grpc' } }],
    Expose: { Paths: [{ Path: '/metrics', ListenerPort: 9102 }] },
  }
  const other = { DestinationServiceName: 'db', Config: { limits: { max: 5, on: false } } }
  const Service = { Service: 'other', Kind: 'connect-proxy', Port: 1, Proxy: other }
  const withNull = { ...Service, Proxy: { ...other, Config: { ...other.Config, none: null } } }
  await server.put('/v1/catalog/register', { Node: 'db-1', Address: '10.0.0.9', Service: withNull })
  expect(await server.get('/v1/health/connect/empty')).toMatchObject([{ Service: { Proxy } }])
  for (const query of ['', '?index=1']) {
    expect(await client.get(`/v1/health/connect/empty${query}`)).toMatchObject([{ Service: { Proxy } }])
    expect(await client.get(`/v1/health/connect/db${query}`)).toMatchObject([{ Service }])
    const native = [{ Service: { Connect: { Native: true } } }]
    expect(await client.get(`/v1/health/connect/native${query}`)).toMatchObject(native)
  }
})
