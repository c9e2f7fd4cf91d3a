/** A real Prometheus scrapes three busy servers, and answers the queries of the example dashboard. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Receiver } from '../support/receiver.ts'
import { SimulatedEnvoy } from '../support/simulated-envoy.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { Folder, Program } from './program.ts'

const net = await claimNet()
const { panels } = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../examples/grafana-dashboard.json'), 'utf8'),
) as {
  panels: { targets: { expr: string }[] }[]
}
const queries = panels.flatMap(({ targets }) =>
  targets.map(({ expr }) => expr.replaceAll('$__rate_interval', '1m').replaceAll('$job', 'proconsul')),
)

async function hasSeries(query: string): Promise<boolean> {
  const reply = await fetch(`http://${net}.9:9090/api/v1/query?query=${encodeURIComponent(query)}`)
  expect(reply.status, query).toBe(200)
  return ((await reply.json()) as { data: { result: unknown[] } }).data.result.length > 0
}

test('every query of the dashboard has data, except those for the backup process', async () => {
  const [folder, receiver] = [new Folder(), await Receiver.start()]
  const cluster = new TestCluster(net, [
    '-hcl=telemetry { prometheus_retention_time = "60s" disable_hostname = true catalog_metrics = true }',
    `-hcl=watches = [{ type = "health_changes" for = "0s" http_handler_config { path = "${receiver.origin}" } }]`,
    '-grpc-port=8502',
  ])
  const targets = cluster.servers.map(({ host }) => `${host}:8500`)
  const config = {
    global: { scrape_interval: '1s' },
    scrape_configs: [
      { job_name: 'proconsul', metrics_path: '/v1/agent/metrics', static_configs: [{ targets }] },
    ],
  }
  const prometheus = new Program('prometheus', [
    `--config.file=${folder.write('prometheus.yml', JSON.stringify(config))}`,
    `--web.listen-address=${net}.9:9090`,
    `--storage.tsdb.path=${join(folder.path, 'data')}`,
  ])
  onTestFinished(async () => {
    await Promise.all([prometheus.stop(), cluster.stop()])
    receiver.stop()
    folder.remove()
  })
  await cluster.start()
  const leader = await cluster.leader()
  await eventually('it signs', () => leader.get('/v1/agent/connect/ca/leaf/web'))
  const Proxy = { DestinationServiceName: 'web' }
  await leader.put('/v1/agent/service/register', {
    Kind: 'connect-proxy',
    Name: 'proxy',
    Port: 21_000,
    Proxy,
  })
  const envoy = new SimulatedEnvoy(`http://${leader.host}:8502`, 'proxy')
  onTestFinished(() => envoy.close())
  for (const Status of ['passing', 'critical']) {
    const Check = { Name: 'web', ServiceID: 'web', Status }
    await leader.put('/v1/catalog/register', {
      Node: 'outside',
      Address: `${net}.20`,
      Service: { Service: 'web' },
      Check,
    })
  }
  await eventually('the panels fill', async () => {
    const empty: string[] = []
    for (const query of queries) if (!(await hasSeries(query))) empty.push(query)
    expect(empty).toEqual(queries.filter((query) => query.includes('proconsul_backup_')))
    return true
  })
})
