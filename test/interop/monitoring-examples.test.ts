/** The alerts and the dashboard in `examples/`, checked with Prometheus' own tool. */
import { copyFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { endOf, Folder } from './program.ts'

const examples = join(import.meta.dirname, '../../examples')
const folder = new Folder()
afterAll(() => folder.remove())

interface Dashboard {
  readonly panels: readonly {
    readonly title: string
    readonly targets: readonly { readonly expr: string }[]
  }[]
}

test('every query of the dashboard is valid', async () => {
  const { panels } = JSON.parse(readFileSync(join(examples, 'grafana-dashboard.json'), 'utf8')) as Dashboard
  const queries = panels.flatMap(({ targets }) => targets.map(({ expr }) => expr))
  expect(queries.length).toBeGreaterThan(20)
  const rules = queries.map((query, at) => ({
    record: `panel:${at}`,
    expr: query.replaceAll('$__rate_interval', '1m').replaceAll('$job', '.*'),
  }))
  // YAML includes JSON.
  const file = folder.write('dashboard.yml', JSON.stringify({ groups: [{ name: 'panels', rules }] }))
  const { code, output } = await endOf('promtool', ['check', 'rules', file])
  expect(output).toContain(`${queries.length} rules found`)
  expect(code).toBe(0)
})

const labels = 'job="proconsul", instance="a"'
const backups = (lastSuccess: string): object[] => [
  { series: `proconsul_backup_last_success_timestamp_seconds{${labels}}`, values: lastSuccess },
  { series: `proconsul_backup_interval_seconds{${labels}}`, values: '3600x300' },
]

const shop = (state: string, values: string, namespace = ''): object => ({
  series: `consul_service_state{${labels}, service_name="shop", state="${state}"${namespace && `, namespace="${namespace}"`}}`,
  values,
})

/** The servers become the leader in turn. The last scrape precedes the evaluation, so `increase` extrapolates. */
const elections = (servers: number, count: number): object[] =>
  Array.from({ length: servers }, (_, at) => {
    const target = `job="proconsul", instance="s${at}"`
    const wins = Array.from({ length: count }, (__, turn) =>
      Math.max(0, Math.floor((turn - at) / servers) + 1),
    )
    return [
      { series: `consul_server_isLeader{${target}}`, values: `${at === 0 ? 1 : 0}x300` },
      {
        series: `consul_raft_state_leader{${target}}`,
        values: `_x220 0x9 ${wins.join(' ')} ${wins.at(-1)}x${8 - count}`,
      },
    ]
  }).flat()

/** Names of the alerts after four hours. */
const cases = [
  {
    name: 'a healthy cluster',
    series: [
      { series: `consul_server_isLeader{${labels}}`, values: '1x300' },
      { series: `consul_server_isLeader{job="proconsul", instance="b"}`, values: '0x300' },
      { series: `consul_autopilot_failure_tolerance{${labels}}`, values: '1x300' },
      { series: `consul_members_servers{${labels}}`, values: '3x300' },
      { series: `up{${labels}}`, values: '1x300' },
      { series: 'up{job="proconsul-backups", instance="a"}', values: '1x300' },
      ...backups('0+60x300'),
    ],
    fires: [],
  },
  {
    name: 'no leader, a failed server and an old backup',
    series: [
      { series: `consul_server_isLeader{${labels}}`, values: '0x300' },
      { series: `consul_autopilot_failure_tolerance{${labels}}`, values: '0x300' },
      { series: `consul_members_servers{${labels}}`, values: '2x300' },
      ...backups('60x300'),
    ],
    fires: ['ProconsulNoLeader', 'ProconsulNoFailureTolerance', 'ProconsulBackupTooOld'],
  },
  {
    name: 'a full disk',
    series: [
      { series: `consul_agent_condition_seconds{${labels}, code="disk-full"}`, values: '0+60x300' },
      { series: `consul_server_isLeader{${labels}}`, values: '1x300' },
      ...backups('0+60x300'),
    ],
    fires: ['ProconsulAgentInTrouble'],
  },
  {
    name: 'client agents with a refused token',
    series: [
      {
        series: `consul_leader_condition_seconds{${labels}, code="token-refused", severity="action", role="client"}`,
        values: '0+180x300',
      },
      ...backups('0+60x300'),
    ],
    fires: ['ProconsulClientsInTrouble'],
  },
  {
    name: 'servers that are all down',
    series: [{ series: `up{${labels}}`, values: '0x300' }, ...backups('0+60x300')],
    fires: ['ProconsulServersDown', 'ProconsulAgentDown'],
  },
  {
    name: 'servers that are no targets any more',
    series: [{ series: `consul_server_isLeader{${labels}}`, values: '1x200 stale' }, ...backups('0+60x300')],
    fires: ['ProconsulServersDown'],
  },
  ...Object.entries({
    'degraded starting maintenance passing': [],
    down: ['ProconsulServiceDown'],
    'gone flapping': ['ProconsulServiceGone', 'ProconsulServiceFlapping'],
  }).map(([states, fires]) => ({
    name: `services that are ${states}`,
    series: [...states.split(' ').map((state) => shop(state, '1x300')), ...backups('0+60x300')],
    fires,
  })),
  ...['down', 'gone', 'flapping'].map((state) => ({
    name: `a service that was ${state} when the leader was lost`,
    series: [shop(state, '1x200 stale'), ...backups('0+60x300')],
    fires: [`ProconsulService${state.charAt(0).toUpperCase()}${state.slice(1)}`],
  })),
  {
    name: 'a lost service whose successor is still starting',
    series: [shop('gone', '1x235 stale'), shop('starting', '_x236 1x10'), ...backups('0+60x300')],
    fires: ['ProconsulServiceGone'],
  },
  {
    name: 'a service that is back in prod while it starts in dev',
    series: [
      shop('down', '1x235 stale', 'prod'),
      shop('passing', '_x236 1x10', 'prod'),
      shop('starting', '1x300', 'dev'),
      ...backups('0+60x300'),
    ],
    fires: [],
  },
  {
    name: 'a service that is back',
    series: [shop('down', '1x235 stale'), shop('passing', '_x236 1x10'), ...backups('0+60x300')],
    fires: [],
  },
  {
    name: 'a restart loop that is never healthy',
    series: [
      shop('gone', '1 stale '.repeat(150).trim()),
      shop('starting', 'stale 1 '.repeat(150).trim()),
      shop('flapping', '1x300'),
      { series: `consul_service_healthy_instances{${labels}, service_name="shop"}`, values: '0x300' },
      ...backups('0+60x300'),
    ],
    fires: ['ProconsulServiceDown', 'ProconsulServiceFlapping'],
  },
  ...(
    [
      ['is down', '0x300', '1x300', ['ProconsulPeeringDown']],
      [
        'was down when the leader was lost',
        '0x200 stale',
        '1x200 0x99',
        ['ProconsulPeeringDown', 'ProconsulNoLeader'],
      ],
      ['has only just gone down', '1x239 0x10', '1x300', []],
      ['is back', '0x235 1x10', '1x300', []],
      ['was down and is deleted', '0x235 stale', '1x300', []],
    ] as const
  ).map(([what, healthy, isLeader, fires]) => ({
    name: `a peering that ${what}`,
    series: [
      { series: `consul_peering_healthy{${labels}, peer_name="east", peer_id="1"}`, values: healthy },
      {
        series: `consul_peering_healthy{${labels}, peer_name="east", peer_id="2", namespace="dev"}`,
        values: '1x200 stale',
      },
      { series: `consul_server_isLeader{${labels}}`, values: isLeader },
      ...backups('0+60x300'),
    ],
    fires,
  })),
  // A rolling restart may stop each server while it leads.
  ...(
    [
      [1, 3, []],
      [3, 3, []],
      [3, 4, ['ProconsulLeaderChanges']],
      [5, 5, []],
      [5, 6, ['ProconsulLeaderChanges']],
    ] as const
  ).map(([servers, count, fires]) => ({
    name: `${count} elections among ${servers} servers`,
    series: [...elections(servers, count), ...backups('0+60x300')],
    fires,
  })),
  { name: 'no backup at all', series: [], fires: ['ProconsulBackupMissing'] },
]

async function expectFiring(series: readonly object[], by: string, values: readonly string[]): Promise<void> {
  copyFileSync(join(examples, 'prometheus-alerts.yml'), join(folder.path, 'alerts.yml'))
  const query = `count by (${by}) (ALERTS{alertstate="firing"})`
  const samples = values.map((value) => ({ labels: value ? `{${by}="${value}"}` : '{}', value: 1 }))
  const unit = {
    interval: '1m',
    input_series: series,
    promql_expr_test: [{ expr: query, eval_time: '4h', exp_samples: samples }],
  }
  const file = folder.write('test.yml', JSON.stringify({ rule_files: ['alerts.yml'], tests: [unit] }))
  const { code, output } = await endOf('promtool', ['test', 'rules', file])
  expect(code, output).toBe(0)
}

test.each(cases)('alerts of $name: $fires', ({ series, fires }) => expectFiring(series, 'alertname', fires))

test.each(['', 'infra'])('alerts have only our namespace if the scrape attaches "%s"', async (attached) => {
  const target = attached ? `${labels}, namespace="${attached}"` : labels
  const down = `${target}, service_name="shop", state="down"`
  const series = [
    `up{${target}}`,
    `consul_server_isLeader{${target}}`,
    `consul_service_state{${down}}`,
    `consul_service_state{${down}, ${attached && 'exported_'}namespace="dev"}`,
  ].map((name) => ({ series: name, values: '1x300' }))
  await expectFiring([...series, ...backups('0+60x300')], 'namespace', ['', 'dev'])
})

test.each(['', 'infra'])('each peering has its own alert if the scrape attaches "%s"', async (attached) => {
  const target = attached ? `${labels}, namespace="${attached}"` : labels
  const up = [`up{${target}}`, `consul_server_isLeader{${target}}`].map((series) => ({
    series,
    values: '1x300',
  }))
  const down = ['', `, ${attached && 'exported_'}namespace="dev"`].map((namespace) => ({
    series: `consul_peering_healthy{${target}, peer_name="east"${namespace}}`,
    values: '0x300',
  }))
  await expectFiring([...up, ...down, ...backups('0+60x300')], 'namespace', ['', 'dev'])
})
