/** Intentions with real agents: a server in each of two datacenters, and two clients of the first. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runWith, type Outcome } from '../../cli/fake-environment.ts'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-intentions-'))
const agent = (number: number, ...flags: readonly string[]): AgentProcess =>
  new AgentProcess(`${net}.${number}`, `n${number}`, [`-data-dir=${join(folder, String(number))}`, ...flags])
const policy = (value: string): string => `-hcl=default_intention_policy = "${value}"`
const server = agent(1, '-server', '-bootstrap-expect=1', policy('deny'))
const client = agent(2, `-retry-join=${net}.1`)
const open = agent(3, `-retry-join=${net}.1`, policy('allow'))
const far = agent(
  4,
  '-server',
  '-bootstrap-expect=1',
  '-datacenter=dc2',
  '-hcl=primary_datacenter = "dc1"',
  `-retry-join-wan=${net}.1`,
)
const all = [server, client, open, far]
let trustDomain = ''

const intention = (line: string, at = client): Promise<Outcome> =>
  runWith(['intention', ...line.split(' ')], { environment: { CONSUL_HTTP_ADDR: `${at.host}:8500` } })

async function isAuthorized(at: AgentProcess, source: string): Promise<unknown> {
  const body = JSON.stringify({
    Target: 'db',
    ClientCertURI: `spiffe://${trustDomain}/ns/default/dc/dc1/svc/${source}`,
  })
  const reply = await at.api.request('POST', '/v1/agent/connect/authorize', { body })
  return reply.status === 200
    ? (JSON.parse(reply.body.toString()) as { Authorized: boolean }).Authorized
    : reply.body.toString()
}

beforeAll(async () => {
  await server.start()
  await Promise.all([client, open, far].map((each) => each.start()))
  for (const each of [client, open, far]) {
    await eventually(`${each.name} can write`, async () => (await intention('delete a b', each)).code === 0)
  }
  ;({ TrustDomain: trustDomain } = await client.get<{ TrustDomain: string }>('/v1/connect/ca/roots'))
})

afterAll(async () => {
  await Promise.all(all.map((each) => each.kill()))
  rmSync(folder, { recursive: true, force: true })
})

test('an agent takes the default of the servers, unless it has its own', async () => {
  for (const [at, expected] of [
    [client, 'deny'],
    [open, 'allow'],
  ] as const) {
    const { headers } = await at.api.request('GET', '/v1/connect/intentions/match', {
      query: 'by=destination&name=db&stale',
    })
    expect(headers['x-proconsul-default-intention-policy']).toBe(expected)
    expect((await intention('check web db', at)).code).toBe(expected === 'allow' ? 0 : 1)
    expect(await isAuthorized(at, 'web')).toBe(expected === 'allow')
  }
})

test('the commands have the output and exit codes of Consul', async () => {
  expect(await intention('list')).toEqual({ code: 2, stdout: '', stderr: 'There are no intentions.\n' })
  expect((await intention('create -deny -meta a=b default/web db')).stdout).toBe(
    'Created: web => db (deny)\n',
  )
  expect(await intention('check web db')).toMatchObject({ code: 1, stdout: 'Denied\n' })
  expect((await intention('get web db')).stdout).toMatch(
    /^Source: {7}web\nDestination: {2}db\nAction: {7}deny\nID: {11}[\da-f-]{36}\nMeta\[a]: {6}b\nCreated At: {3}\w+day, \d\d-\w{3}-\d\d \d\d:\d\d:\d\d \S+\n$/,
  )
  expect(await intention('create web db')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('more than once'),
  })
  expect(await intention('create -replace web db')).toEqual({ code: 0, stdout: '', stderr: '' })
  expect(await intention('check web db')).toMatchObject({ code: 0, stdout: 'Allowed\n' })
  const file = join(folder, 'all.json')
  writeFileSync(file, '{"SourceName": "*", "DestinationName": "db", "Action": "deny"}')
  expect((await intention(`create -file ${file}`)).stdout).toBe('Created: * => db (deny)\n')
  expect((await intention('match db')).stdout).toBe('web => db (allow)\n* => db (deny)\n')
  const [head, , last = ''] = (await intention('list')).stdout.split('\n')
  expect(head).toMatch(/^ID +Source {2}Action {2}Destination {2}Precedence$/)
  expect((await intention(`delete ${last.slice(0, 36)}`)).stdout).toBe('Intention deleted.\n')
  expect((await intention('get * db')).stderr).toBe(
    'Intention not found with source "*" and destination "db"\n',
  )
  for (const line of ['check web', 'check -http-addr=127.0.0.1:1 web db', 'check -wrong web db']) {
    expect((await intention(line.replace('127.0.0.1', client.host))).code).toBe(2)
  }
})

test('another datacenter writes in the primary one, and gets the intention back', async () => {
  expect((await intention('create api cache', far)).code).toBe(0)
  expect((await intention('match cache', server)).stdout).toBe('api => cache (allow)\n')
  await eventually('it is replicated', async () => (await intention('get api cache', far)).code === 0)
})

test('a client passes on the overrides in the body of a request for a chain', async () => {
  const { body } = await client.api.request('POST', '/v1/discovery-chain/db', {
    body: '{"OverrideProtocol": "http"}',
  })
  expect(JSON.parse(body.toString())).toMatchObject({ Chain: { Protocol: 'http' } })
})

test('authorize follows changes, and goes on without servers', async () => {
  expect(await isAuthorized(client, 'api')).toBe(false)
  await intention('create api db', server)
  await eventually('the client has the intention', async () => (await isAuthorized(client, 'api')) === true)
  await server.kill()
  expect([await isAuthorized(client, 'api'), await isAuthorized(client, 'other')]).toEqual([true, false])
})
