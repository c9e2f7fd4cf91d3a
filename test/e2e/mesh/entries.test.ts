/** The config commands in a secondary datacenter, whose writes go to the primary one and come back as copies. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { RecordedAgent, runWith, type Outcome } from '../../cli/fake-environment.ts'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-entries-'))
const mesh = join(folder, 'mesh')
const common = ['-dev', `-retry-join-wan=${net}.1`, '-hcl=primary_datacenter = "west"']
const west = new AgentProcess(`${net}.1`, 'west', [
  ...common,
  '-datacenter=west',
  '-hcl=config_entries { bootstrap = [{ kind = "service-defaults", name = "db", protocol = "http" }] }',
  '-hcl=config_entries { bootstrap = [{ kind = "api-gateway", name = "edge" }, "nonsense"] }',
])
const east = new AgentProcess(`${net}.2`, 'east', [...common, '-datacenter=east'])

const files = {
  'a-router.hcl': 'kind = "service-router"\nname = "web"\nroutes { destination { service = "db" } }',
  'b-intentions.hcl': `Kind = "service-intentions"\nName = "web"
    Sources = [{ Name = "app", Permissions = [{ Action = "deny", HTTP { PathPrefix = "/admin" } }] }]`,
  'c-defaults.json': '{ "Kind": "service-defaults", "Name": "web", "Protocol": "http" }',
  'notes.txt': 'not an entry',
}

function config(host: string, command: string, ...args: readonly string[]): Promise<Outcome> {
  return runWith(['config', command, `-http-addr=${host.includes(':') ? host : `${host}:8500`}`, ...args])
}

function listed({ host }: AgentProcess, kind: string, names: string): Promise<boolean> {
  return eventually(`the list of ${kind} is ${names}`, async () => {
    const { code, stdout } = await config(host, 'list', `-kind=${kind}`)
    return code === 0 && stdout === names
  })
}

beforeAll(async () => {
  mkdirSync(mesh)
  for (const [name, text] of Object.entries(files)) writeFileSync(join(mesh, name), text)
  await west.start()
  await east.start()
  await listed(east, 'service-defaults', 'db\n')
})

afterAll(async () => {
  await Promise.all([west.kill(), east.kill()])
  rmSync(folder, { recursive: true, force: true })
})

test('a server starts with bootstrap entries that it cannot use, and says so', () => {
  expect(west.output).toMatch(/NOT created.*api-gateway\/edge/)
})

test('a folder is written and deleted in one step, with a warning about open paths', async () => {
  expect(await config(east.host, 'write', join(mesh, 'a-router.hcl'))).toMatchObject({ code: 1, stdout: '' })
  expect(await config(east.host, 'write', mesh)).toEqual({
    code: 0,
    stdout: ['router', 'intentions', 'defaults']
      .map((kind) => `Config entry written: service-${kind}/web\n`)
      .join(''),
    stderr: expect.stringMatching(/^Warning: app => web: .*ALLOWED.*\n$/),
  })
  const { stdout } = await config(west.host, 'read', '-kind=service-router', '-name=web')
  expect(JSON.parse(stdout)).toMatchObject({ Routes: [{ Destination: { Service: 'db' } }] })
  await listed(east, 'service-router', 'web\n')
  expect((await config(east.host, 'write', '-cas', join(mesh, 'c-defaults.json'))).stderr).toContain(
    'not updated',
  )
  expect((await config(east.host, 'delete', '-kind=service-defaults', '-name=web')).stderr).toMatch(
    /service-(router|intentions)\/web/,
  )
  expect(await config(east.host, 'delete', mesh)).toMatchObject({ code: 0 })
  await listed(east, 'service-defaults', 'db\n')
})

test('intention create and services register print their warnings', async () => {
  const service = join(folder, 'cart.hcl')
  const upstream = '{ destination_name = "db", local_bind_port = 1, local_bind_address = "a.example" }'
  const sidecar = `sidecar_service { check { ttl = "1h" } proxy { upstreams = [${upstream}] } }`
  writeFileSync(service, `service { name = "cart" port = 80 connect { ${sidecar} } }`)
  expect(await runWith(['services', 'register', `-http-addr=${west.host}:8500`, service])).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/^Warning: cart-sidecar-proxy: .*not an IP address/),
  })
  await eventually(
    'cart is in the catalog',
    async () => (await west.get<[]>('/v1/catalog/service/cart')).length,
  )
  for (const flags of [['-deny'], ['-deny', '-replace']]) {
    const args = ['intention', 'create', `-http-addr=${east.host}:8500`, ...flags, 'Cart', 'db']
    expect(await runWith(args)).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/^Warning: .*"cart"/),
    })
    await listed(east, 'service-intentions', 'db\n')
  }
  expect(west.output).toMatch(/may not do what was intended.*Cart/)
})

test.each([
  ['{\n  "Kind": nope\n}', 'At 2:11'],
  ['{\n  "Kind": "mesh"\n  "Name": 1\n}', 'At 3:3'],
  ['{\n  "Kind":', 'At 2:10'],
])('broken JSON is refused in one line, with its place: %j', async (text, place) => {
  const broken = join(folder, 'broken.json')
  writeFileSync(broken, text)
  expect((await config(west.host, 'write', broken)).stderr).toMatch(
    new RegExp(`^.*: ${place}: .* in JSON\\n$`),
  )
})

test('a file that cannot be read is named, and nothing is written', async () => {
  const broken = join(folder, 'broken.hcl')
  writeFileSync(broken, 'kind = ')
  expect(await config(west.host, 'write', mesh, broken)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(broken),
  })
  expect((await config(west.host, 'list', '-kind=service-router')).stdout).toBe('')
})

test('an agent without batches takes one file, and several are refused with the remedy', async () => {
  const consul = new RecordedAgent({ 'PUT /v1/config': [200, true], 'PUT /v1/config-batch': [404, ''] })
  await consul.start()
  onTestFinished(() => consul.stop())
  expect(await config(consul.address, 'write', join(mesh, 'b-intentions.hcl'))).toMatchObject({
    code: 0,
    stderr: '',
  })
  expect((await config(consul.address, 'write', mesh)).stderr).toContain('Give one file')
})
