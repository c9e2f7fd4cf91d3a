/** Debian's Alertmanager accepts our notifications, and fires and resolves its own. */
import { afterAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Receiver } from '../support/receiver.ts'
import { Folder, Program } from './program.ts'

interface Alert {
  readonly status: unknown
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
  await Promise.all([alertmanager?.stop(), server.kill()])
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

const active = (severities: string): Promise<Alert[]> =>
  eventually(`the active alerts are [${severities}]`, async () => {
    const alerts = (await (await fetch(http.path)).json()) as Alert[]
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
