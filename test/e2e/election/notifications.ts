/** A receiver gets failures and recoveries from a cluster with access control, across an election, a restore and a reload. */
import { expect } from 'vitest'
import { Client } from '../../../sdk/src/index.ts'
import { run, type AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { Receiver } from '../../support/receiver.ts'
import { cluster, configureWatches, type Election } from './scene.ts'

interface Body {
  readonly ID: string
  readonly Event: string
  readonly Title: string
  readonly Checks: readonly { readonly ServiceID: string; readonly Reason: string }[]
}

const receiver = await Receiver.start()
const token = '0b6e4c1d-2f83-4d97-8a15-c3d9e7f20a46'
const http = { path: `${receiver.origin}/hook/webhook-secret` }
const watch = {
  type: 'health_changes',
  name: 'ops',
  for: '1s',
  filter: 'Node == outside',
  conditions: false,
  token,
  http_handler_config: http,
}

export const stop = (): void => receiver.stop()

const report = (server: AgentProcess, id: string, Status: string): Promise<string> =>
  server.put('/v1/catalog/register', {
    Node: 'outside',
    Address: '10.0.0.1',
    Service: { ID: id, Service: id },
    Check: { CheckID: id, Name: 'HTTP', ServiceID: id, Status },
  })

/** The messages so far, as a receiver sees them that drops repeats by their ID. */
export const messages = (): string[] =>
  [...new Map(receiver.bodies<Body>().map((body) => [body.ID, body])).values()].map(
    ({ Event, Checks }) =>
      `${Event} ${Checks.map((each) => `${each.ServiceID} ${each.Reason}`.trim()).join()}`,
  )

const codesOf = async (server: AgentProcess): Promise<string[]> =>
  (await server.get<{ Code: string }[]>('/v1/internal/conditions')).map(({ Code }) => Code)

export async function prepare(): Promise<void> {
  const leader = await cluster.leader()
  const others = cluster.servers.filter((server) => server !== leader)
  await leader.put('/v1/acl/token', { SecretID: token, ServiceIdentities: [{ ServiceName: 'till' }] })
  configureWatches([watch])
  await leader.put('/v1/agent/reload')
  expect(await codesOf(leader)).toContain('notifications-differ')
  for (const server of others) await server.put('/v1/agent/reload')
  await eventually('the servers agree', async () => !(await codesOf(leader)).includes('notifications-differ'))

  receiver.answer = ({ url }) => [503, `no ${url.pathname}`]
  await report(leader, 'till', 'critical')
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
  await eventually('the leader logs it', () => leader.output.includes('could not deliver a notification'))
}

const settled = (leader: AgentProcess, count: number): Promise<unknown> =>
  eventually(`${count} messages are delivered`, async () => {
    const [status] = await leader.get<{ Queued: number }[]>('/v1/operator/notifications')
    return messages().length >= count && status?.Queued === 0
  })

export async function expectDelivery({ successor }: Election): Promise<void> {
  receiver.answer = () => [200, 'ok']
  await settled(successor, 1)
  expect(receiver.requests.length).toBeGreaterThan(1)
  await report(successor, 'till', 'passing')
  await settled(successor, 2)
  expect(messages()).toEqual(['failure till', 'recovery till passing'])
}

export async function expectRestore({ successor: next }: Election): Promise<void> {
  const backup = await next.api.request('GET', '/v1/snapshot')
  await report(next, 'cart', 'critical')
  await settled(next, 3)
  expect((await next.api.request('PUT', '/v1/snapshot', { body: backup.body })).status).toBe(200)
  await settled(next, 4)
  await next.api.request('DELETE', '/v1/health/gone/cart')
  await settled(next, 5)
  expect(messages()).toEqual([
    'failure till',
    'recovery till passing',
    'failure cart',
    'gone ',
    expect.stringMatching(/^recovery .*cart deregistered/),
  ])
  expect(cluster.output()).not.toContain('webhook-secret')
}

export async function expectCommands({ successor: leader, follower }: Election): Promise<void> {
  const address = `-http-addr=${follower.host}:8500`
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

  await command('silence', '-service=till', '-ttl=1h', '-reason=migration')
  expect((await command('silence')).stdout).toMatch(/^till .* migration$/m)
  receiver.requests.length = 0
  for (const id of ['till', 'db']) {
    await report(leader, id, 'critical')
    await leader.put('/v1/catalog/deregister?cause=crashed', { Node: 'outside', ServiceID: id })
  }
  const gone = (): string[] =>
    receiver.bodies<Body>().flatMap(({ Event, Title }) => (Event === 'gone' ? [Title] : []))
  await eventually('the other service is announced', () => gone().length > 0)
  expect(gone()).toEqual(['[GONE] dc1: db has no instance'])
  expect((await command('silence', '-service=till', '-remove')).stdout).toBe('Removed\n')
  await eventually('the silenced one follows', () => gone().includes('[GONE] dc1: till has no instance'))
}
