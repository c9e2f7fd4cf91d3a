/** Sidecars on a client agent: from files and the command, with defaults, and through a restart without servers. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { runWith } from '../../cli/fake-environment.ts'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'

interface Shown {
  readonly Port: number
  readonly ContentHash: string
  readonly Proxy: { readonly Config?: object }
}

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-sidecars-'))
const file = join(folder, 'services.hcl')
const server = new AgentProcess(`${net}.1`, 'server-1', ['-dev'])
const client = new AgentProcess(`${net}.2`, 'web-1', [
  `-data-dir=${join(folder, 'data')}`,
  `-config-file=${file}`,
  `-retry-join=${server.host}`,
])

const definition = (name: string, proxy = ''): string =>
  `service {\n name = "${name}"\n address = "${client.host}"\n port = 80\n connect { sidecar_service { proxy { ${proxy} } } }\n}\n`
const web = definition('web', 'upstreams { destination_name = "db"\n local_bind_port = 9191 }')
const sidecarOf = (name: string, query = '') =>
  client.get<Shown>(`/v1/agent/service/${name}-sidecar-proxy${query}`)
const setProtocol = (Name: string, Protocol: string) =>
  server.put('/v1/config', { Kind: 'service-defaults', Name, Protocol })

beforeAll(async () => {
  writeFileSync(file, web)
  await server.start()
  await eventually('the server takes entries', () => setProtocol('db', 'grpc'))
  await client.start()
})
afterAll(async () => {
  await Promise.all([server, client].map((agent) => agent.kill()))
  rmSync(folder, { recursive: true })
})

test('a change of the defaults ends a blocking read, and reaches the catalog', async () => {
  const first = await eventually('the sidecar is complete', () => sidecarOf('web'))
  expect(first).toMatchObject({ Port: 21_000, Proxy: { Upstreams: [{ Config: { protocol: 'grpc' } }] } })
  const [next] = await Promise.all([
    sidecarOf('web', `?hash=${first.ContentHash}&wait=1m`),
    setProtocol('web', 'http'),
  ])
  expect(next.Proxy.Config).toEqual({ protocol: 'http' })
  await eventually('the catalog has it', async () => {
    expect(await server.get('/v1/health/connect/web')).toMatchObject([{ Service: { Proxy: next.Proxy } }])
    return true
  })
})

test('the command registers a sidecar, and a reload adds and removes those of files', async () => {
  const other = join(folder, 'db.hcl')
  writeFileSync(other, definition('db'))
  const environment = { CONSUL_HTTP_ADDR: `${client.host}:8500` }
  expect(await runWith(['services', 'register', other], { environment })).toMatchObject({ code: 0 })
  const inCatalog = [{ ServicePort: 21_001, ServiceProxy: { Config: { protocol: 'grpc' } } }]
  expect(await server.get('/v1/catalog/service/db-sidecar-proxy')).toMatchObject(inCatalog)
  writeFileSync(file, definition('new') + web)
  await client.put('/v1/agent/reload')
  expect([(await sidecarOf('web')).Port, (await sidecarOf('new')).Port]).toEqual([21_000, 21_002])
  writeFileSync(file, web)
  await client.put('/v1/agent/reload')
  await expect(sidecarOf('new')).rejects.toThrow('404')
})

test('an exposed check goes to the port of the proxy', async () => {
  const listener = createServer((request, response) => response.end(`through the proxy: ${request.url}`))
  await new Promise<void>((resolve) => listener.listen(21_500, client.host, resolve))
  onTestFinished(() => void listener.close())
  await client.put('/v1/agent/service/register', {
    Name: 'api',
    Address: client.host,
    Check: { HTTP: `http://${client.host}:1/health`, Interval: '1s' },
    Connect: { SidecarService: { Proxy: { Expose: { Checks: true } } } },
  })
  await eventually('the check passes', async () => {
    const check = { ExposedPort: 21_500, Output: expect.stringContaining('through the proxy: /health') }
    expect(await client.get('/v1/agent/checks')).toMatchObject({ 'service:api': check })
    return true
  })
})

test('without servers, a restarted agent shows its proxies as before, and a new one not at all', async () => {
  const read = () => Promise.all(['web', 'db', 'api'].map((name) => sidecarOf(name)))
  const before = await read()
  await Promise.all([server.kill(), client.kill()])
  writeFileSync(file, web + definition('new'))
  await client.start()
  expect(await read()).toEqual(before)
  await expect(sidecarOf('new', '?hash=0&wait=10ms')).rejects.toThrow(
    /503 .* its defaults have not been read/,
  )
  await client.put('/v1/agent/service/deregister/db')
  await expect(sidecarOf('db')).rejects.toThrow('404')
})
