/** Debian's Prometheus finds what to watch in the registry, and watches the registry itself. */
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Folder, Program } from './program.ts'

const net = await claimNet()
const folder = new Folder()
const telemetry = 'telemetry { prometheus_retention_time = "1h" }'
const server = new AgentProcess(`${net}.1`, 'server-1', ['-dev', `-hcl=${telemetry}`])
const client = new AgentProcess(`${net}.2`, 'app-1', [
  `-data-dir=${join(folder.path, 'app-1')}`,
  `-join=${server.host}`,
  '-hcl=node_meta { rack = "r1" }',
])
const address = `${net}.3:9090`
const config = `
scrape_configs:
  - job_name: registry
    scrape_interval: 1s
    metrics_path: /v1/agent/metrics
    params: { format: [prometheus] }
    consul_sd_configs:
      - server: ${client.host}:8500
        tags: [metrics, blue]
        node_meta: { rack: r1 }
        refresh_interval: 1s
`
const agents = [server, client]
let prometheus: Program | undefined

interface Target {
  readonly discoveredLabels: Readonly<Record<string, string>>
  readonly health: string
}

beforeAll(async () => {
  await Promise.all(agents.map((agent) => agent.start()))
  const args = [
    `--config.file=${folder.write('prometheus.yml', config)}`,
    `--web.listen-address=${address}`,
    `--storage.tsdb.path=${join(folder.path, 'data')}`,
  ]
  prometheus = new Program('prometheus', args)
  await prometheus.ready(async () => (await fetch(`http://${address}/-/ready`)).ok)
})
afterAll(async () => {
  await prometheus?.stop()
  await Promise.all(agents.map((agent) => agent.kill()))
  folder.remove()
})

async function targets(): Promise<Target[]> {
  const reply = await fetch(`http://${address}/api/v1/targets?state=active`)
  return ((await reply.json()) as { data: { activeTargets: Target[] } }).data.activeTargets
}

/** Resolves with the target once Prometheus says of the instance what is wanted. */
const seen = (id: string, health: string): Promise<Target> =>
  eventually(`Prometheus sees ${id} ${health}`, async () =>
    (await targets()).find(
      ({ discoveredLabels: labels }) =>
        labels['__meta_consul_service_id'] === id && labels['__meta_consul_health'] === health,
    ),
  )

const register = (ID: string, Tags: string[]): Promise<string> =>
  client.put('/v1/agent/service/register', {
    ID,
    Name: 'web',
    Tags,
    Port: 8500,
    Address: server.host,
    Meta: { version: '2' },
    Check: { TTL: '1h', Status: 'passing' },
  })

test('Prometheus discovers instances by tags and meta, follows their health, and drops removed ones', async () => {
  await register('web-1', ['metrics', 'blue'])
  await register('web-green', ['metrics', 'green'])
  const { discoveredLabels } = await seen('web-1', 'passing')
  expect(discoveredLabels).toMatchObject({
    __address__: `${server.host}:8500`,
    __meta_consul_address: client.host,
    __meta_consul_dc: 'dc1',
    __meta_consul_metadata_rack: 'r1',
    __meta_consul_node: 'app-1',
    __meta_consul_service: 'web',
    __meta_consul_service_address: server.host,
    __meta_consul_service_metadata_version: '2',
    __meta_consul_service_port: '8500',
    __meta_consul_tags: ',metrics,blue,',
  })

  await register('web-2', ['blue', 'metrics'])
  await seen('web-2', 'passing')
  await client.put('/v1/agent/check/fail/service:web-2')
  await seen('web-2', 'critical')
  await client.put('/v1/agent/service/deregister/web-2')
  await eventually('Prometheus forgets web-2', async () => {
    const ids = (await targets()).map(({ discoveredLabels: labels }) => labels['__meta_consul_service_id'])
    return ids.join() === 'web-1'
  })
})

test('it reads the metrics of an agent', async () => {
  await register('web-1', ['metrics', 'blue'])
  await eventually('the metrics are read', async () => (await targets())[0]?.health === 'up')
  const query = encodeURIComponent('consul_raft_commitTime_count > 0')
  await eventually('a number of the agent', async () => {
    const reply = await fetch(`http://${address}/api/v1/query?query=${query}`)
    return ((await reply.json()) as { data: { result: unknown[] } }).data.result.length > 0
  })
})
