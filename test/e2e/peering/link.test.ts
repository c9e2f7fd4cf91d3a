/** The port, TLS and secrets between real servers, and the end of a link. */
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { dial } from '../../../src/net/dial/connect.ts'
import { decodeToken, encodeToken } from '../../../src/features/peering/core/token.ts'
import { Channel } from '../../../src/features/peering/protocol/channel.ts'
import { encode, methods } from '../../../src/features/peering/protocol/messages.ts'
import { openCall } from '../../../src/features/peering/transport/grpc.ts'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { becomes, conditionsOf, create, dig, send } from '../namespaces/world.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-e2e-'))

function server(number: number, name: string) {
  const audit = `audit { enabled = true sink "main" { path = "${join(folder, `audit-${name}.json`)}" } }`
  const flags = ['-server', '-bootstrap-expect=1', `-data-dir=${join(folder, name)}`, '-log-level=trace']
  return new AgentProcess(`${net}.${number}`, name, [...flags, `-hcl=${audit}`])
}

const [prod, dev, copy] = [server(1, 'prod'), server(2, 'dev'), server(3, 'copy')]
const all = [prod, dev, copy]
const issued: string[] = []

async function tokenOf(agent: AgentProcess, PeerName: string, prefix = ''): Promise<string> {
  const { PeeringToken } = await eventually(
    'a token',
    async () => (await send(agent, `POST ${prefix}/v1/peering/token`, { PeerName })).json,
  )
  issued.push(PeeringToken)
  return PeeringToken
}

const establish = (agent: AgentProcess, PeerName: string, PeeringToken: string, prefix = '') =>
  send(agent, `POST ${prefix}/v1/peering/establish`, { PeerName, PeeringToken })

const peering = async (agent: AgentProcess, name: string, prefix = '') =>
  (await send(agent, `GET ${prefix}/v1/peering/${name}`)).json
const stateBecomes = (agent: AgentProcess, name: string, state: string | undefined, prefix = '') =>
  becomes(async () => (await peering(agent, name, prefix))?.State, state)

function isOpen({ host }: AgentProcess): Promise<boolean> {
  const socket = connect(8303, host)
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy())
}

beforeAll(async () => {
  await Promise.all(all.map((agent) => agent.start()))
  for (const agent of all) await create(agent, 'first')
}, 120_000)

beforeEach(() =>
  onTestFailed(() => console.error(all.map(({ output }) => output.slice(-4_000)).join('\n---\n'))),
)

afterAll(async () => {
  await Promise.all(all.map((agent) => agent.kill()))
  rmSync(folder, { recursive: true, force: true })
})

test('the port opens with the first token, and is reported while it is busy', async () => {
  expect(await isOpen(prod)).toBe(false)
  const other = createServer().listen(8303, prod.host)
  await once(other, 'listening')
  await tokenOf(prod, 'dev')
  await eventually('the condition', async () => (await conditionsOf(prod)).includes('peering-port-closed'))
  other.close()
  await becomes(() => isOpen(prod), true)
})

test('only the newest token works, and only once', async () => {
  const [older, newest] = [await tokenOf(prod, 'dev'), await tokenOf(prod, 'dev')]
  expect(await establish(dev, 'prod', older)).toMatchObject({
    status: 403,
    text: expect.stringContaining('generate-token'),
  })
  expect((await send(dev, 'GET /v1/peerings')).json).toEqual([])
  expect((await establish(dev, 'prod', newest)).status).toBe(200)
  expect((await establish(copy, 'prod', newest)).status).toBe(403)
  await prod.put('/v1/catalog/register', { Node: 'n', Address: '10.0.0.1', Service: { Service: 'db' } })
  await prod.put('/v1/peering/dev', { Exports: ['db'] })
  await becomes(() => dig(dev, 'db.service.prod.peer.consul'), '10.0.0.1')
  expect(await isOpen(dev)).toBe(false)
  const metrics = await send(prod, 'GET /v1/agent/metrics')
  expect(metrics.json.Gauges).toContainEqual({
    Name: expect.stringContaining('peering.exported_services'),
    Value: 1,
    Labels: { peer_name: 'dev', peer_id: decodeToken(newest).peerId },
  })
})

test('a failed establish names its cause', async () => {
  const [token, other] = [
    decodeToken(await tokenOf(prod, 'spare')),
    decodeToken(await tokenOf(prod, 'other')),
  ]
  const cases = [
    [{ addresses: [`${copy.host}:8303`] }, 'the port is closed'],
    [{ roots: other.roots }, 'its certificate is wrong'],
    [{ serverName: 'gone.peering.proconsul' }, 'has deleted this peering'],
  ] as const
  const replies = cases.map(([change], at) => establish(dev, `p${at}`, encodeToken({ ...token, ...change })))
  expect(await Promise.all(replies)).toMatchObject(
    cases.map(([, cause]) => ({ status: 500, text: expect.stringContaining(cause) })),
  )
})

test('a caller with the token but no secret gets a status, and leaves the working stream alone', async () => {
  const { serverName, roots, peerId } = decodeToken(issued[0] as string)
  const { StateSince } = await peering(prod, 'dev')
  const statusFor = async (method: string, message: Buffer) => {
    const socket = await dial({ host: prod.host, port: 8303 })
    const channel = new Channel(
      await openCall(socket, { serverName, roots, method }, new AbortController().signal),
    )
    channel.send(message)
    await expect(channel.receive(4_096)).rejects.toThrow('the peer says')
    socket.destroy()
    return channel.call.status()?.code
  }
  expect([
    await statusFor(methods.stream, encode('Frame', { open: { peerId, streamSecret: 'wrong' } })),
    await statusFor(methods.stream, encode('Frame', { open: { peerId } })),
    await statusFor(methods.exchange, encode('SecretRequest', { peerId })),
    await statusFor(methods.stream, Buffer.alloc(4_097)),
    await statusFor('/other', Buffer.alloc(0)),
  ]).toEqual([7, 7, 7, 8, 12])
  expect(await peering(prod, 'dev')).toMatchObject({ State: 'ACTIVE', StateSince })
})

test('a restored copy answers from its imports, but takes over nothing until it gets a token', async () => {
  const { StateSince } = await peering(prod, 'dev')
  expect((await send(copy, 'PUT /v1/snapshot', (await send(dev, 'GET /v1/snapshot')).bytes)).status).toBe(200)
  expect(await peering(copy, 'prod')).toMatchObject({
    State: 'FAILING',
    StreamStatus: { ImportedServices: ['db'], LastError: expect.stringContaining('restored') },
  })
  await becomes(() => dig(copy, 'db.service.prod.peer.consul'), '10.0.0.1')
  await eventually('the condition', async () => (await conditionsOf(copy)).includes('peering-down'))
  expect(await peering(prod, 'dev')).toMatchObject({ State: 'ACTIVE', StateSince })
  expect((await establish(copy, 'prod', await tokenOf(prod, 'dev'))).status).toBe(200)
  await stateBecomes(copy, 'prod', 'ACTIVE')
  await eventually('the cause', async () =>
    (await peering(dev, 'prod')).StreamStatus.LastError?.includes('used, expired or replaced'),
  )
})

test('deleting a namespace needs force, and takes the other halves without shared names along', async () => {
  await create(dev, 'review', 'sharing')
  for (const other of ['first', 'sharing']) {
    await establish(dev, other, await tokenOf(dev, 'review', `/ns/${other}`), '/ns/review')
    await stateBecomes(dev, 'review', 'ACTIVE', `/ns/${other}`)
  }
  await dev.put('/ns/sharing/v1/peering/review', { SharedNames: ['mail'] })
  expect((await send(dev, 'DELETE /v1/namespace/review')).text).toContain('still has 2 peerings, 0 instances')
  await send(dev, 'DELETE /v1/namespace/review?force')
  await stateBecomes(dev, 'review', undefined, '/ns/first')
  await stateBecomes(dev, 'review', 'TERMINATED', '/ns/sharing')
  await becomes(() => isOpen(dev), false)
})

test('no secret is in a log or an audit event, and a server with a stream stops cleanly', async () => {
  expect(await prod.kill('SIGTERM')).not.toBeNull()
  const audits = readdirSync(folder).filter((name) => name.startsWith('audit-'))
  const written = [
    ...all.map(({ output }) => output),
    ...audits.map((name) => readFileSync(join(folder, name), 'utf8')),
  ].join()
  expect(written).toContain('/v1/peering/establish')
  for (const secret of [
    ...issued,
    ...issued.map((token) => decodeToken(token).secret),
    'PRIVATE KEY',
    '    at ',
  ])
    expect(written.includes(secret)).toBe(false)
})
