import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { metricTable } from '../../src/features/features.ts'
import { backupMetrics } from '../../src/cli/backup/metrics.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { OpensslAuthority } from '../support/openssl.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-metrics-'))
const file = join(folder, 'telemetry.json')
const agent = new AgentProcess(`${net}.1`, 'measured', ['-dev', `-config-file=${file}`])
const client = new AgentProcess(`${net}.2`, 'client', [`-data-dir=${folder}/client`, `-join=${net}.1`])

beforeAll(async () => {
  const telemetry = { prometheus_retention_time: '60s', disable_hostname: true, catalog_metrics: true }
  const { cert, key } = new OpensslAuthority(join(folder, 'ca')).issue('measured')
  const tls = { https: { cert_file: cert, key_file: key } }
  const clusterServices = { enabled: true, allowed_cidrs: [`${net}.128/25`] }
  const watches = [{ type: 'health_changes', args: ['true'] }]
  writeFileSync(file, JSON.stringify({ telemetry, tls, watches, cluster_services: clusterServices }))
  await agent.start()
})
afterAll(async () => {
  await Promise.all([agent.kill(), client.kill()])
  rmSync(folder, { recursive: true, force: true })
})

async function told(): Promise<ReadonlyMap<string, number>> {
  const { body } = await agent.api.request('GET', '/v1/agent/metrics', { query: 'format=prometheus' })
  const lines = body.toString().matchAll(/^(\w+) (\S+)$/gm)
  return new Map(Array.from(lines, ([, name = '', value]) => [name, Number(value)]))
}

const cacheGauges = ['age', 'bytes', 'entries_count', 'evicted', 'queries_blocking']
/** An agent reports them from the first request for a leaf on, or from the first stream of xDS. */
const proxyGauges = [
  'mesh.leaf.expiry',
  'leaf-certs.entries_count',
  'xds.server.streams',
  ...Object.keys(metricTable).filter((name) => name.startsWith('mesh.proxies.')),
]
/** They have one series for each peering. */
const peeringGauges = Object.keys(metricTable).filter((name) => name.startsWith('peering.'))
const clientGauges = ['client.rpc.kept_bytes', ...cacheGauges.map((name) => `cache.${name}`)]

test('a server reports every documented metric when it becomes the leader', async () => {
  onTestFailed(() => console.log(agent.output))
  // A dev agent keeps its log in memory, and this one has no container engine and no other primary.
  const absent = [
    'raft.disk_free_bytes',
    'docker.containers',
    'docker.problems',
    'kubernetes.locks',
    'kubernetes.instances',
    'kubernetes.problems',
    ...Object.keys(metricTable).filter((name) => name.startsWith('leader.replication.')),
    ...proxyGauges,
    ...peeringGauges,
    ...clientGauges,
  ]
  const expected = Object.keys(metricTable).filter((name) => !absent.includes(name))
  const manual = readFileSync(join(import.meta.dirname, '../../docs/metrics.md'), 'utf8')
  const ofCatalog = Array.from(manual.matchAll(/^\| `(consul_\w+)`/gm), ([, name]) => name)
  const ofProcess = manual.match(/\bprocess_\w+/g) ?? []
  const documented = [
    ...ofProcess,
    ...expected.map((name) => `consul_${name.replaceAll(/[.-]/g, '_')}`),
    ...ofCatalog,
  ]
  // `runtime.live_bytes` exists after the first full garbage collection, which large writes bring nearer.
  await eventually('all metrics are there', async () => {
    await agent.put('/v1/kv/first', 'x'.repeat(400_000))
    const { body } = await agent.api.request('GET', '/v1/agent/metrics', { query: 'format=prometheus' })
    const names = new Set(Array.from(body.toString().matchAll(/^# TYPE (\w+) /gm), ([, name]) => name))
    expect(names).toEqual(new Set(documented))
    return true
  })
})

test('the examples for Prometheus and Grafana use only metrics that exist', async () => {
  const { body } = await agent.api.request('GET', '/v1/agent/metrics', { query: 'format=prometheus' })
  const reported = Array.from(body.toString().matchAll(/^([a-z]\w+)/gim), ([name]) => name)
  const onDemand = [...proxyGauges, ...peeringGauges].map((name) => `consul_${name.replaceAll(/[.-]/g, '_')}`)
  const known = new Set([...reported, ...onDemand, ...Object.keys(backupMetrics)])
  for (const example of ['prometheus-alerts.yml', 'grafana-dashboard.json']) {
    const text = readFileSync(join(import.meta.dirname, '../../examples', example), 'utf8')
    const used = Array.from(text.matchAll(/\b(pro)?consul_\w+/g), ([name]) => name)
    expect(used.length).toBeGreaterThan(10)
    expect(used.filter((name) => !known.has(name))).toEqual([])
  }
})

test('a server counts writes, records and requests of other agents', async () => {
  onTestFailed(() => console.log(agent.output, client.output))
  await client.start()
  const before = await told()
  const services = ['a', 'b'].map((ID) => ({
    Node: 'n1',
    Address: '10.0.0.1',
    Service: { ID, Service: 'web' },
  }))
  const put = (path: string, body: unknown) => client.api.request('PUT', path, { body: JSON.stringify(body) })
  for (const registration of services) await put('/v1/catalog/register', registration)
  await put('/v1/kv/one', 1)
  await put('/v1/kv/two', 2)
  await put('/v1/txn', [{ KV: { Verb: 'delete', Key: 'two' } }])
  await put('/v1/kv/x?acquire=none', 3)
  const after = await told()
  const grown = (name: string): number =>
    (after.get(`consul_${name}`) ?? 0) - (before.get(`consul_${name}`) ?? 0)
  expect(grown('kvs_apply_count')).toBe(3)
  expect(grown('txn_apply_count')).toBe(1)
  expect(grown('state_kv_entries')).toBe(1)
  expect(grown('state_services')).toBe(1)
  expect(grown('state_service_instances')).toBe(2)
  // The client agent has business of its own with its server.
  expect(grown('catalog_register_count')).toBeGreaterThanOrEqual(2)
  expect(grown('state_nodes')).toBeGreaterThanOrEqual(1)
  expect(grown('rpc_request')).toBeGreaterThanOrEqual(6)
  expect(grown('rpc_request_error')).toBeGreaterThanOrEqual(1)
})
