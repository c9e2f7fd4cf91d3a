/** A real Prometheus scrapes three servers, with our example rules and the expressions of docs/metrics.md. The tests build on each other. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { Folder, Program } from './program.ts'

const read = (file: string): string => readFileSync(join(import.meta.dirname, '../..', file), 'utf8')
const rows = /^\| `(.+?)` \| \**(fires|quiet)\** \| \**(fires|quiet)\** \|(?: `(.+)`)? \|$/gm
const expressions = [...read('docs/metrics.md').matchAll(rows)].flatMap(
  ([, expr = '', one, two, instead]) => [
    { expr, fires: [false, one === 'fires', two === 'fires'] },
    ...(instead ? [{ expr: instead, fires: [false, true, true] }] : []),
  ],
)
// Each rule waits one minute at most, which also makes it harder to stay quiet.
const examples = parse(read('examples/prometheus-alerts.yml').replaceAll(/for: \d+m/g, 'for: 1m')) as {
  groups: object[]
}
const usual = expressions.map(({ expr }, at) => ({ alert: `Usual${at}`, expr, for: '1m' }))

const [net, folder] = [await claimNet(), new Folder()]
const telemetry = 'prometheus_retention_time = "60s" disable_hostname = true catalog_metrics = true'
const cluster = new TestCluster(net, [`-hcl=telemetry { ${telemetry} }`])
let prometheus: Program | undefined

async function query(expr: string): Promise<{ metric: { alertname?: string } }[]> {
  const reply = await fetch(`http://${net}.9:9090/api/v1/query?query=${encodeURIComponent(expr)}`)
  return ((await reply.json()) as { data: { result: [] } }).data.result
}

/** These two depend on the load of the machine. */
const firing = 'ALERTS{alertstate="firing", alertname!~"ProconsulAgentOverloaded|ProconsulWritesSlow"}'
const names = async (expr: string): Promise<Set<unknown>> =>
  new Set((await query(expr)).map(({ metric }) => metric.alertname))

const fire = (dead: number, ours: readonly string[]): Promise<unknown> =>
  eventually(
    `the alerts for ${dead} dead servers fire`,
    async () => {
      const expected = expressions.flatMap(({ fires }, at) => (fires[dead] ? `Usual${at}` : []))
      // These average over five minutes, so they may follow later.
      const seen = (await names(firing)).difference(
        new Set(['ProconsulAgentInTrouble', 'ProconsulRequestsFail']),
      )
      expect(seen).toEqual(new Set([...expected, ...ours]))
      return true
    },
    240_000,
  )

const healthyFor = (scrapes: number): Promise<unknown> =>
  eventually(
    'Prometheus sees a healthy cluster',
    async () =>
      (await query(`sum(sum_over_time(consul_autopilot_healthy[${scrapes + 2}s])) >= ${scrapes}`)).length > 0,
    240_000,
  )

beforeAll(async () => {
  await cluster.start()
  const config = {
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: [
      folder.write(
        'rules.yml',
        JSON.stringify({ groups: [examples.groups[0], { name: 'usual', rules: usual }] }),
      ),
    ],
    scrape_configs: [
      {
        job_name: 'proconsul',
        metrics_path: '/v1/agent/metrics',
        static_configs: [{ targets: cluster.servers.map(({ host }) => `${host}:8500`) }],
      },
    ],
  }
  prometheus = new Program('prometheus', [
    `--config.file=${folder.write('prometheus.yml', JSON.stringify(config))}`,
    `--web.listen-address=${net}.9:9090`,
    `--storage.tsdb.path=${join(folder.path, 'data')}`,
  ])
  await prometheus.ready(async () => (await query('up == 1')).length === 3)
})
afterAll(async () => {
  await Promise.all([prometheus?.stop(), cluster.stop()])
  folder.remove()
})

test('no alert fires for a healthy cluster or a rolling restart', async () => {
  expect(expressions).toHaveLength(8)
  for (const server of cluster.servers) {
    await server.kill('SIGTERM')
    await server.start()
    await cluster.ready()
    await healthyFor(5)
  }
  await healthyFor(65)
  expect(await names(`max_over_time(${firing}[1h])`)).toEqual(new Set())
})

test('alerts fire for a dead server, and the health alert stays when the quorum is lost', async () => {
  const leader = await cluster.leader()
  const [first, second] = cluster.servers.filter((server) => server !== leader)
  await first?.kill()
  await fire(1, ['ProconsulAgentDown', 'ProconsulServerUnhealthy', 'ProconsulNoFailureTolerance'])
  await second?.kill()
  await fire(2, ['ProconsulAgentDown', 'ProconsulServerUnhealthy', 'ProconsulNoLeader'])
  expect(
    await query('changes(ALERTS_FOR_STATE{alertname="ProconsulServerUnhealthy"}[90s]) == 0'),
  ).toHaveLength(1)
})
