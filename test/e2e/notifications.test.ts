/** A receiver gets failures and recoveries from a cluster with access control, across an election, a restore and a reload. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, onTestFailed, test } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import { run, type AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Receiver } from '../support/receiver.ts'
import { TestCluster } from '../support/test-cluster.ts'

interface Body {
  readonly ID: string
  readonly Event: string
  readonly Title: string
  readonly Checks: readonly { readonly ServiceID: string; readonly Reason: string }[]
}

const receiver = await Receiver.start()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-notifications-'))
const file = join(folder, 'watches.json')
const root = '5f1c2b9e-7d34-4a61-9c58-0e2f6b7a8d13'
const token = '0b6e4c1d-2f83-4d97-8a15-c3d9e7f20a46'
const http = { path: `${receiver.origin}/hook/webhook-secret` }
const watch = {
  type: 'health_changes',
  name: 'ops',
  for: '1s',
  filter: 'Node == outside',
  token,
  http_handler_config: http,
}

function configure(watches: readonly object[]): void {
  const acl = { enabled: true, default_policy: 'deny', tokens: { initial_management: root, default: root } }
  writeFileSync(file, JSON.stringify({ watches, acl }))
}

configure([])
const cluster = new TestCluster(await claimNet(), [`-config-file=${file}`])
afterAll(async () => {
  await cluster.stop()
  receiver.stop()
  rmSync(folder, { recursive: true })
})

let survivors: AgentProcess[] = []

const report = (server: AgentProcess, id: string, Status: string): Promise<string> =>
  server.put('/v1/catalog/register', {
    Node: 'outside',
    Address: '10.0.0.1',
    Service: { ID: id, Service: id },
    Check: { CheckID: id, Name: 'HTTP', ServiceID: id, Status },
  })

/** The messages so far, as a receiver sees them that drops repeats by their ID. */
const messages = (): string[] =>
  [...new Map(receiver.bodies<Body>().map((body) => [body.ID, body])).values()].map(
    ({ Event, Checks }) =>
      `${Event} ${Checks.map((each) => `${each.ServiceID} ${each.Reason}`.trim()).join()}`,
  )

const codesOf = async (server: AgentProcess): Promise<string[]> =>
  (await server.get<{ Code: string }[]>('/v1/internal/conditions')).map(({ Code }) => Code)

test('the receiver gets each failure and its recovery', async () => {
  onTestFailed(() => console.log(cluster.output(), messages()))
  await cluster.start()
  const leader = await cluster.leader()
  const others = cluster.servers.filter((server) => server !== leader)
  await leader.put('/v1/acl/token', { SecretID: token, ServiceIdentities: [{ ServiceName: 'shop' }] })
  configure([watch])
  await leader.put('/v1/agent/reload')
  expect(await codesOf(leader)).toContain('notifications-differ')
  for (const server of others) await server.put('/v1/agent/reload')
  await eventually('the servers agree', async () => !(await codesOf(leader)).includes('notifications-differ'))

  receiver.answer = ({ url }) => [503, `no ${url.pathname}`]
  await report(leader, 'shop', 'critical')
  await eventually('the failed delivery shows', async () =>
    (await codesOf(leader)).includes('notifications-failing'),
  )
  const address = `http://${others[0]?.host}:8500`
  expect(await new Client({ address }).operator.notifications()).toMatchObject([
    { Name: 'ops', Receiver: receiver.origin, Queued: 1, Error: expect.stringContaining('status 503') },
  ])
  expect(
    (await fetch(`${address}/v1/operator/notifications`, { headers: { 'X-Consul-Token': token } })).status,
  ).toBe(403)

  await leader.kill()
  survivors = others
  receiver.answer = () => [200, 'ok']
  const next = await cluster.leader(others)
  const settled = (count: number): Promise<unknown> =>
    eventually(`${count} messages are delivered`, async () => {
      const [status] = await next.get<{ Queued: number }[]>('/v1/operator/notifications')
      return messages().length >= count && status?.Queued === 0
    })
  await settled(1)
  expect(receiver.requests.length).toBeGreaterThan(1)
  await report(next, 'shop', 'passing')
  await settled(2)

  const backup = await next.api.request('GET', '/v1/snapshot')
  await report(next, 'cart', 'critical')
  await settled(3)
  expect((await next.api.request('PUT', '/v1/snapshot', { body: backup.body })).status).toBe(200)
  await settled(4)
  expect(messages()).toEqual([
    'failure shop',
    'recovery shop passing',
    'failure cart',
    'recovery cart deregistered',
  ])
  expect(leader.output).toContain('could not deliver a notification')
  expect(cluster.output()).not.toContain('webhook-secret')
})

test('the commands try the receiver, list the watch, and silence a service until they end that', async () => {
  onTestFailed(() => console.log(cluster.output(), messages()))
  const leader = await cluster.leader(survivors)
  const address = `-http-addr=${survivors.find((server) => server !== leader)?.host}:8500`
  const command = (name: string, ...args: readonly string[]) => run(['notifications', name, address, ...args])
  expect(await command('test')).toMatchObject({
    code: 0,
    stdout: `ops: accepted by ${receiver.origin}: ok\n`,
  })
  expect(await command('test', 'other')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('it has ops'),
  })
  receiver.answer = () => [403, 'revoked']
  expect(await command('test', 'ops')).toMatchObject({
    code: 2,
    stdout: expect.stringContaining('status 403: revoked'),
  })
  receiver.answer = () => [200, 'ok']
  expect((await command('list')).stdout).toMatch(/^ops +json .* Node == outside$/m)

  await command('silence', '-service=shop', '-ttl=1h', '-reason=migration')
  expect((await command('silence')).stdout).toMatch(/^shop .* migration$/m)
  receiver.requests.length = 0
  for (const id of ['shop', 'db']) {
    await report(leader, id, 'critical')
    await leader.put('/v1/catalog/deregister?cause=crashed', { Node: 'outside', ServiceID: id })
  }
  const gone = (): string[] =>
    receiver.bodies<Body>().flatMap(({ Event, Title }) => (Event === 'gone' ? [Title] : []))
  await eventually('the other service is announced', () => gone().length > 0)
  expect(gone()).toEqual(['[GONE] dc1: db has no instance'])
  expect((await command('silence', '-service=shop', '-remove')).stdout).toBe('Removed\n')
  await eventually('the silenced one follows', () => gone().includes('[GONE] dc1: shop has no instance'))
})
