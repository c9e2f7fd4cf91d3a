/** A server and a client with ACLs, whose ordinary ports all need a namespace. The tests build on each other. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { runWith } from '../../cli/fake-environment.ts'
import { saying } from '../../cli/kv/world.ts'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { OpensslAuthority } from '../../support/openssl.ts'
import { Receiver } from '../../support/receiver.ts'
import { call, EchoService } from '../../support/tcp-service.ts'
import { becomes, send, web } from './world.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-guarded-'))
const authority = new OpensslAuthority(join(folder, 'ca'))
const { cert, key } = authority.issue('host', { names: `IP:${net}.2` })
const receiver = await Receiver.start()
const socket = `unix://${folder}/http.sock`
const guarded = (tokens = '') => [
  '-hcl=strict_namespaces = true',
  `-hcl=acl { enabled = true, default_policy = "deny", tokens { agent = "root", ${tokens} } }`,
]
const server = new AgentProcess(`${net}.1`, 's', [
  '-server',
  '-bootstrap-expect=1',
  `-data-dir=${folder}/s`,
  ...guarded('initial_management = "root"'),
  '-hcl=performance { http_threads = 1 }',
  '-hcl=telemetry { catalog_metrics = true, prometheus_retention_time = "1m", disable_hostname = true }',
  `-hcl=watches = [{ type = "health_changes", for = "0s", token = "root", http_handler_config { path = "${receiver.origin}" } }]`,
])
const host = new AgentProcess(`${net}.2`, 'h', [
  `-retry-join=${server.host}`,
  `-data-dir=${folder}/h`,
  ...guarded(),
  `-hcl=addresses { http = "${net}.2 ${socket}" }`,
  `-hcl=tls { https { cert_file = "${cert}", key_file = "${key}" } }`,
  `-hcl=namespace_listeners = [{ namespace = "dev", https = "${net}.2:8511" }, { namespace = "default", http = "${net}.2:8520" }]`,
])
const [atServer, atDev, atDefault] = [`${server.host}:8500`, `https://${host.host}:8511`, `${host.host}:8520`]
const ask = (agent: AgentProcess, line: string, body?: unknown) =>
  send(agent, line, body, { 'X-Consul-Token': 'root' })
const metrics = async () => (await ask(server, 'GET /v1/agent/metrics?format=prometheus')).text

function run(CONSUL_HTTP_ADDR: string, line: string, cli = {}) {
  const environment = { CONSUL_HTTP_ADDR, CONSUL_HTTP_TOKEN: 'root', CONSUL_CACERT: authority.file }
  return runWith(line.split(' '), { environment, ...cli })
}

async function output(address: string, line: string, cli = {}): Promise<string> {
  const { code, stdout, stderr } = await run(address, line, cli)
  expect(code, `${line}: ${stderr}`).toBe(0)
  return stdout
}

async function whileRunning(address: string, line: string, work: () => Promise<unknown>): Promise<void> {
  const done = work()
  const stop = done.catch(() => {}).then(() => 'SIGTERM')
  await Promise.all([done, output(address, line, { nextStop: () => stop })])
}

beforeAll(async () => {
  await server.start()
  await eventually('dev is created', () => output(atServer, 'namespace create -name=dev'))
  await host.start()
  await becomes(
    async () => (await ask(host, 'GET /ns/default/v1/health/node/h')).text,
    expect.stringContaining('serfHealth'),
  )
})
beforeEach(() => onTestFailed(() => console.log(server.output.slice(-2_000), host.output.slice(-2_000))))
afterAll(async () => {
  await Promise.all([server.kill(), host.kill()])
  receiver.stop()
  rmSync(folder, { recursive: true })
})

test("the HTTPS listener puts a client into dev, and checks its token's rights there", async () => {
  const SecretID = crypto.randomUUID()
  await ask(server, 'PUT /v1/acl/policy', {
    Name: 'dev',
    Rules: 'namespace "dev" { key_prefix "" { policy = "write" } }',
  })
  await ask(server, 'PUT /v1/acl/token', { SecretID, Policies: [{ Name: 'dev' }] })
  await output(atDev, `kv put -token=${SecretID} a of-dev`)
  expect(await run(atDefault, `kv put -token=${SecretID} a x`)).toMatchObject(saying(1, 'Permission denied'))
  expect(await run(atDev, 'kv put -token=anonymous a x')).toMatchObject(saying(1, 'Permission denied'))
  expect(await output(socket, 'kv get -namespace=dev a')).toBe('of-dev\n')
})

const backupFile = () => readdirSync(`${folder}/backups`).find((name) => name.endsWith('.snap'))

test('the snapshot agent needs no namespace', () =>
  whileRunning(socket, `snapshot agent -local-path=${folder}/backups`, async () => {
    await eventually('a backup is saved', backupFile)
    expect((await ask(server, 'GET /ns/default/v1/kv/consul-snapshot/lock')).json).toMatchObject([
      { LockIndex: 1 },
    ])
  }))

test('an outage in dev shows in the metrics, and sends an alert', async () => {
  const hasState = (state: string) =>
    becomes(metrics, expect.stringContaining(`service_name="web",state="${state}",namespace="dev"`))
  await ask(host, 'PUT /ns/dev/v1/agent/service/register', web('10.0.0.1'))
  await hasState('passing')
  await ask(host, 'PUT /ns/dev/v1/agent/check/fail/service:web')
  await hasState('down')
  await eventually('the alert arrives', () =>
    receiver.requests.some(({ body }) => body.includes('"web"') && body.includes('"dev"')),
  )
})

test('proxies at a listener and at a naming port connect, and follow a deny', async () => {
  const db = await new EchoService('db').listen({ host: host.host, port: 5432 })
  onTestFinished(() => db.close())
  const callDb = () => call({ host: host.host, port: 9191 })
  await output(atDefault, 'intention create -allow app db')
  const ofDb = `connect proxy -service=db -listen=${host.host}:21000 -service-addr=${host.host}:5432 -register`
  const ofApp = `connect proxy -namespace=default -service=app -upstream=db:${host.host}:9191`
  await whileRunning(atDefault, ofDb, () =>
    whileRunning(socket, ofApp, async () => {
      await becomes(callDb, 'db:hello')
      await output(atServer, 'intention create -namespace=default -replace -deny app db')
      await becomes(callDb, expect.not.stringContaining('db:'))
      await output(atDefault, 'intention create -replace -allow app db')
      await becomes(callDb, 'db:hello')
    }),
  )
})

test('Envoy gets its bootstrap file at either port', async () => {
  const line = `connect envoy -gateway=mesh -register -address=${host.host}:8443 -grpc-addr=${host.host}:8502 -bootstrap`
  expect(await output(socket, `${line} -namespace=default`)).toBe(await output(atDefault, line))
})

test('a restore that names default brings dev back, and nothing so far was refused', async () => {
  await output(atServer, 'namespace delete -namespace=default -force dev')
  await output(socket, `snapshot restore -namespace=default ${folder}/backups/${backupFile()}`)
  await becomes(() => output(atDev, 'kv get a'), 'of-dev\n')
  expect(server.output + host.output).not.toContain('the namespace guard refused')
})

test('the socket and a thread refuse a forgotten namespace, even after the same read with one', async () => {
  await output(atDefault, 'kv put a of-default')
  await eventually('a thread repeats an answer', async () => {
    await send(server, 'GET /v1/kv/a', undefined, {
      'X-Consul-Token': 'root',
      'X-Consul-Namespace': 'default',
    })
    await ask(server, 'GET /v1/kv/a?ns=default')
    return /^consul_api_repeated [1-9]/m.test(await metrics())
  })
  expect(await ask(server, 'GET /v1/kv/a')).toMatchObject({ code: 'namespace.required' })
  expect(await metrics()).toMatch(/^consul_namespace_refused 1$/m)
  expect(await run(socket, 'kv get a')).toMatchObject(saying(1, 'This port needs a namespace'))
  expect(await run(socket, `snapshot restore ${folder}/backups/${backupFile()}`)).toMatchObject(
    saying(1, 'confirm it with -namespace=default'),
  )
  await eventually('the host names the caller', () =>
    /the namespace guard refused.*a local socket/.test(host.output),
  )
})
