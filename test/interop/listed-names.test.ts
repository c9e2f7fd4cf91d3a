/**
 * Programs that start from the list of services, at dev's port. `default` shares `mail` with dev and lists it, and dev
 * already has a hidden `mail` of its own for the time after the share.
 */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { runWith } from '../cli/fake-environment.ts'
import { becomes, create } from '../e2e/namespaces/world.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Folder, need, Program } from './program.ts'

const net = await claimNet()
const folder = new Folder()
const devPort = `${net}.1:8510`
const agent = new AgentProcess(`${net}.1`, 's', [
  '-dev',
  `-hcl=namespace_listeners = [{ namespace = "dev", http = "${devPort}" }]`,
])
const hosts = { default: `${net}.11`, dev: `${net}.12` }
const backends = Object.values(hosts).map((host) =>
  createServer((_, response) => response.end(host)).listen(8080, host),
)

const register = (namespace: keyof typeof hosts) =>
  agent.put(`/ns/${namespace}/v1/agent/service/register`, {
    Name: 'mail',
    Address: hosts[namespace],
    Port: 8080,
    Tags: ['traefik.enable=true'],
    Check: { TTL: '1h', Status: 'passing' },
  })

async function share(flag: string): Promise<void> {
  const words = ['services', 'share', '-name=mail', '-from=default', '-to=dev', flag]
  const { code, stderr } = await runWith(words, { environment: { CONSUL_HTTP_ADDR: `${agent.host}:8500` } })
  expect(code, stderr).toBe(0)
}

function start(...args: ConstructorParameters<typeof Program>): void {
  const program = new Program(...args)
  onTestFailed(() => console.log(program.output.slice(-5_000)))
  onTestFinished(() => program.stop())
}

/** `hostsInUse` gives the hosts to which the program would send a call for `mail`. */
async function followsTheShare(hostsInUse: () => Promise<readonly string[]>): Promise<void> {
  const drain = (enable: boolean) => agent.put(`/v1/agent/service/maintenance/mail?enable=${enable}`)
  await agent.put('/ns/dev/v1/agent/service/deregister/mail').catch(() => {})
  await share('-listed')
  await register('dev')
  await becomes(hostsInUse, [hosts.default])
  await drain(true)
  await becomes(hostsInUse, [])
  await drain(false)
  await becomes(hostsInUse, [hosts.default])
  await share('-remove')
  await becomes(hostsInUse, [hosts.dev])
}

beforeAll(async () => {
  await Promise.all([agent.start(), ...backends.map((each) => each.listening || once(each, 'listening'))])
  await create(agent, 'dev')
  await register('default')
})
afterAll(async () => {
  for (const backend of backends) backend.close().closeAllConnections()
  await agent.kill()
  folder.remove()
})

test('Traefik with watch routes a listed name, and follows a drain and the removal', () => {
  start(need('traefik'), [
    '--global.checknewversion=false',
    '--global.sendanonymoususage=false',
    `--entrypoints.web.address=${hosts.dev}:8000`,
    '--providers.providersthrottleduration=100ms',
    '--providers.consulcatalog.watch=true',
    '--providers.consulcatalog.exposedbydefault=false',
    '--providers.consulcatalog.defaultrule=PathPrefix(`/{{ .Name }}`)',
    `--providers.consulcatalog.endpoint.address=${devPort}`,
  ])
  return followsTheShare(async () => {
    const response = await fetch(`http://${hosts.dev}:8000/mail`)
    const text = await response.text()
    return response.ok ? [text] : []
  })
})

test('Prometheus without a list of services does too', () => {
  const scrape_configs = [
    {
      job_name: 'all',
      consul_sd_configs: [{ server: devPort, refresh_interval: '1s' }],
      relabel_configs: [{ source_labels: ['__meta_consul_health'], regex: 'passing', action: 'keep' }],
    },
  ]
  start('prometheus', [
    `--config.file=${folder.write('prometheus.yml', JSON.stringify({ scrape_configs }))}`,
    `--web.listen-address=${hosts.dev}:9090`,
    `--storage.tsdb.path=${join(folder.path, 'data')}`,
  ])
  return followsTheShare(async () => {
    const text = await (await fetch(`http://${hosts.dev}:9090/api/v1/targets`)).text()
    return [...text.matchAll(/"scrapeUrl":"http:\/\/([^:]+):8080/g)].map(([, host = '']) => host)
  })
})

test("consul-template's `services` does too", { tags: 'full' }, async () => {
  const install = ['install', 'github.com/hashicorp/consul-template@v0.41.1']
  const { code, stderr } = await run(install, { GOBIN: folder.path }, need('go'))
  expect(code, stderr).toBe(0)
  const text = 'hosts:{{ range services }}{{ range service .Name }} {{ .Address }}{{ end }}{{ end }}'
  const file = join(folder.path, 'rendered')
  start(join(folder.path, 'consul-template'), [`-template=${folder.write('template', text)}:${file}`], {
    CONSUL_HTTP_ADDR: devPort,
  })
  await followsTheShare(async () => readFileSync(file, 'utf8').split(' ').slice(1))
})
