/** Debian's Alertmanager accepts our notifications, and fires and resolves its own. */
import { afterAll, expect, onTestFailed, test } from 'vitest'
import { newestLevel } from '../../src/domain/format-level.ts'
import { becomes, create, send, serving, web } from '../e2e/namespaces/world.ts'
import { AgentProcess, proconsul } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { lastRelease, oldRelease } from '../support/old-release.ts'
import { Receiver } from '../support/receiver.ts'
import { Folder, Program } from './program.ts'

interface Alert {
  readonly status: unknown
  readonly fingerprint: string
  readonly updatedAt: string
  readonly labels: Readonly<Record<string, string>>
  readonly annotations: Readonly<Record<string, string>>
}

const net = await claimNet()
const folder = new Folder()
const pager = await Receiver.start()
const address = `${net}.2:9093`
const http = { path: `http://${address}/api/v2/alerts` }
const watches = [
  { type: 'health_changes', format: 'alertmanager', for: '0s', repeat: '1s', http_handler_config: http },
]
const server = new AgentProcess(`${net}.1`, 'server-1', [
  '-dev',
  `-config-file=${folder.write('watches.json', JSON.stringify({ watches }))}`,
])
const upgraded = new AgentProcess(`${net}.3`, 'server-2', [
  '-server',
  '-bootstrap',
  `-data-dir=${folder.path}/data`,
  `-config-file=${folder.path}/watches.json`,
])
const host = new AgentProcess(`${net}.4`, 'host-3', [
  `-retry-join=${server.host}`,
  `-data-dir=${folder.path}/host`,
])
const config = `
route: { receiver: pager, group_by: [severity], group_wait: 0s, group_interval: 1s }
receivers: [{ name: pager, webhook_configs: [{ url: '${pager.origin}' }] }]
`
let alertmanager: Program | undefined

async function startAlertmanager(): Promise<void> {
  alertmanager = new Program('prometheus-alertmanager', [
    `--config.file=${folder.write('alertmanager.yml', config)}`,
    `--web.listen-address=${address}`,
    `--storage.path=${folder.path}`,
    '--cluster.listen-address=',
  ])
  await alertmanager.ready(async () => (await fetch(`http://${address}/-/ready`)).ok)
}

afterAll(async () => {
  await Promise.all([alertmanager?.stop(), server.kill(), upgraded.kill(), host.kill()])
  pager.stop()
  folder.remove()
})

const Output = 'refused: "a\\b"\n<!channel> {{ .Labels }} 失败'
const report = (Status: string): Promise<string> =>
  server.put('/v1/catalog/register', {
    Node: 'host-1',
    Address: '10.0.0.1',
    Service: { ID: 'shop-1', Service: 'shop' },
    Check: { CheckID: 'http', Name: 'HTTP', ServiceID: 'shop-1', Status, Output },
  })

const firing = async (): Promise<Alert[]> => (await (await fetch(http.path)).json()) as Alert[]

const active = (severities: string): Promise<Alert[]> =>
  eventually(`the active alerts are [${severities}]`, async () => {
    const alerts = await firing()
    return alerts.map(({ labels }) => labels['severity']).join() === severities && alerts
  })

const paged = (status: string, severity: string): Promise<unknown> =>
  eventually(`Alertmanager reports ${severity} as ${status}`, () =>
    pager
      .bodies<{ alerts: Alert[] }>()
      .flatMap(({ alerts }) => alerts)
      .some((alert) => alert.status === status && alert.labels['severity'] === severity),
  )

test('an alert fires, returns after a restart of Alertmanager, changes its severity and resolves', async () => {
  onTestFailed(() => console.log(server.output, alertmanager?.output))
  await Promise.all([server.start(), startAlertmanager()])
  await eventually('the server accepts writes', () => report('warning'))
  const [alert] = await active('warning')
  expect(alert?.labels).toEqual({
    alertname: 'HealthCheckFailing',
    severity: 'warning',
    datacenter: 'dc1',
    watch: 'default',
    node: 'host-1',
    service: 'shop',
    service_id: 'shop-1',
    check: 'http',
  })
  expect(alert?.annotations).toEqual({
    summary: 'shop-1 on host-1: check "HTTP" is warning',
    description: Output,
    health: 'degraded, 1 of 1 healthy',
  })
  await paged('firing', 'warning')

  await alertmanager?.stop()
  await startAlertmanager()
  await active('warning')

  await report('critical')
  await active('critical')
  await paged('firing', 'critical')
  await report('passing')
  await active('')
  await paged('resolved', 'critical')
})

const notified = (what: string, isWanted: (alert: Alert) => boolean): Promise<unknown> =>
  eventually(`Alertmanager notifies of ${what}`, () =>
    pager.bodies<{ alerts: Alert[] }>().some(({ alerts }) => alerts.some(isWanted)),
  )

const register = (agent: AgentProcess, Service: string, Status = 'passing'): Promise<string> =>
  agent.put('/v1/catalog/register', {
    Node: 'host-2',
    Address: '10.0.0.2',
    Service: { Service },
    Check: { Name: Service, ServiceID: Service, Status },
  })

const crash = (agent: AgentProcess, ServiceID: string): Promise<string> =>
  agent.put('/v1/catalog/deregister?cause=crashed', { Node: 'host-2', ServiceID })

test('an upgrade repeats no open alert, and later resolves them', { tags: 'full' }, async () => {
  onTestFailed(() => console.log(upgraded.output))
  upgraded.program = oldRelease(lastRelease)
  await upgraded.start()
  await eventually('the history has begun', () => upgraded.get('/v1/health/history'))
  await register(upgraded, 'mail', 'critical')
  await register(upgraded, 'jobs')
  await crash(upgraded, 'jobs')
  const before = (await active('critical,critical')).map(({ fingerprint }) => fingerprint)
  for (const each of before) await notified('the failure', ({ fingerprint }) => fingerprint === each)

  await upgraded.kill('SIGTERM')
  upgraded.program = proconsul
  await upgraded.start()
  await eventually('the level has risen', async () => {
    const { Stats } = await upgraded.get<{ Stats: { raft: Record<string, string> } }>('/v1/agent/self')
    return Stats.raft['format_level'] === String(newestLevel)
  })
  const risenMs = Date.now()
  await eventually('later reminders have arrived', async () =>
    (await firing()).every(({ updatedAt }) => Date.parse(updatedAt) > risenMs + 2_000),
  )
  expect((await firing()).map(({ fingerprint }) => fingerprint)).toEqual(before)

  for (const name of ['mail', 'jobs']) await register(upgraded, name)
  await active('')
  for (const each of before)
    await notified('the recovery', ({ fingerprint, status }) => fingerprint === each && status === 'resolved')
})

test('the second outage of a flapping service notifies, and replaces the alert of the first', async () => {
  onTestFailed(() => console.log(server.output, alertmanager?.output))
  const gone = async (): Promise<Alert[]> =>
    (await firing()).filter(({ labels }) => labels['check'] === '_gone')
  for (let round = 0; round < 3; round++) {
    await register(server, 'cart')
    await crash(server, 'cart')
  }
  await eventually('the first outage fires', async () => (await gone()).length === 1)
  await register(server, 'cart')
  const repairedMs = Date.now()
  await eventually('its alert is still repeated after the recovery time', async () =>
    (await gone()).some(({ updatedAt }) => Date.parse(updatedAt) > repairedMs + 4_000),
  )
  await crash(server, 'cart')
  await notified(
    'the second outage',
    ({ status, labels }) => status === 'firing' && Date.parse(labels['outage'] ?? '') > repairedMs,
  )
  expect(await gone()).toHaveLength(1)
  await server.api.request('DELETE', '/v1/health/gone/cart')
  await active('')
})

const namespaces = ['beta', 'default', 'dev', 'prod', 'qa']
const subjects = async (): Promise<string[]> =>
  (await firing())
    .map(({ labels: { namespace = 'default', service, node } }) => `${namespace}/${service ?? node}`)
    .sort()

test('a recovery in dev leaves the alert of prod firing', async () => {
  await create(server, 'beta', 'dev', 'prod', 'qa')
  await host.start()
  for (const name of namespaces)
    await eventually('web is registered', () =>
      host.put(`/ns/${name}/v1/agent/service/register`, web('a')).then(() => true),
    )
  await becomes(
    () => serving(server, namespaces),
    namespaces.map(() => 'a'),
  )
  for (const name of ['dev', 'prod']) await send(host, `PUT /ns/${name}/v1/agent/check/fail/service:web`)
  await becomes(subjects, ['dev/web', 'prod/web'])
  await notified('dev', ({ labels }) => labels['namespace'] === 'dev')
  await send(host, 'PUT /ns/dev/v1/agent/check/pass/service:web')
  await notified(
    'the recovery',
    ({ status, labels }) => status === 'resolved' && labels['namespace'] === 'dev',
  )
  expect(await subjects()).toEqual(['prod/web'])
  await send(host, 'PUT /ns/prod/v1/agent/check/pass/service:web')
  await active('')
})

test('a dead host in five namespaces fires once as a host, and a deletion resolves its namespace', async () => {
  await host.kill()
  const expected = ['default/host-3', ...namespaces.map((name) => `${name}/web`)].sort()
  await becomes(subjects, expected)
  await send(server, 'DELETE /v1/namespace/qa?force')
  await becomes(subjects, expected.slice(0, -1))
})
