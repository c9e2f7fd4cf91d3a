/** No request ends an agent: one real server with a small heap, and access control that denies by default. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { messageType } from '../../src/features/mesh/xds/encode.ts'
import { methodPath } from '../../src/features/mesh/xds/messages.ts'
import { messageNames, typeUrl } from '../../src/features/mesh/envoy/resource.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { framed, prefix, rawCall, rawSession, type RawCall } from '../support/raw-grpc.ts'
import { filtered, many, preparations, router, rows, type Sent } from './large-requests.ts'

const root = '11111111-2222-3333-4444-555555555555'
const folder = mkdtempSync(join(tmpdir(), 'proconsul-large-'))
const server = new AgentProcess(`${await claimNet()}.1`, 'server', [
  '-server',
  '-bootstrap',
  `-data-dir=${folder}`,
  '-grpc-port=8502',
  `-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "${root}" } }`,
])
server.environment = { NODE_OPTIONS: '--max-old-space-size=256' }

/** The status and the text, or what broke the connection. */
function send({ line, body }: Sent, token = root, signal?: AbortSignal): Promise<string> {
  const [method, path] = line.split(' ')
  const headers = { connection: 'keep-alive', 'x-consul-token': token }
  return new Promise((resolve) => {
    const sending = request({ host: server.host, port: 8500, method, path, headers, agent: false, signal })
    sending.on('error', (error) => resolve(error.message))
    sending.on('response', (response) => {
      let text = ''
      response.on('data', (chunk: Buffer) => (text += chunk.toString()))
      response.on('close', () => resolve(`${response.statusCode} ${text}`))
    })
    sending.end(typeof body === 'object' ? JSON.stringify(body) : body)
  })
}

const isWritable = async (): Promise<boolean> => (await send({ line: 'PUT /v1/kv/alive' })) === '200 true'

async function start(): Promise<void> {
  await server.start()
  await eventually('the server takes writes', isWritable)
}

beforeAll(async () => {
  await start()
  for (const sent of preparations)
    await eventually(sent.line, async () => (await send(sent)).startsWith('200'))
})

afterEach(async () => {
  if (await isWritable()) return
  const { output } = server
  // The other tests still say something.
  await server.kill()
  await start()
  expect.fail(`the server has ended:\n${output.slice(-2_000)}`)
})

afterAll(async () => {
  await server.kill()
  rmSync(folder, { recursive: true })
})

test.each(rows)('$name: the most that is allowed, and ten times as much', async (row) => {
  expect((await send(row.make(row.largest))).slice(0, 300)).toMatch(new RegExp(`^${row.allowed ?? 200} `))
  expect((await send(row.make(10 * row.largest))).slice(0, 300)).toMatch(row.refused)
})

describe('without a token', () => {
  test('a filter with 5,000 large regular expressions is refused', async () => {
    const sent = filtered('/v1/catalog/nodes?', 5_000, (at) => `Node matches ".{900}${at}"`)
    expect(await send(sent, '')).toMatch(/^400 the filter takes too long to compile/)
  })

  test('an entry is refused before it is validated', async () => {
    // Validation would report the last one.
    const body = router('web', 3_000, (at) => (at < 2_999 ? `.{900}${at}` : '('))
    expect(await send({ line: 'PUT /v1/config', body }, '')).toMatch(/^403 /)
    expect(await send({ line: 'PUT /v1/config-batch', body: [{ Set: body }] }, '')).toMatch(/^403 /)
  })

  test('a filter never runs on history that the caller may not see', async () => {
    const check = (Status: string): object => ({ Name: 'long', Status, Output: 'ab'.repeat(256) })
    const set = (Status: string): Promise<string> =>
      send({
        line: 'PUT /v1/catalog/register',
        body: { Node: 'past', Address: '127.0.0.1', Check: check(Status) },
      })
    const entries = (): Promise<string> => send({ line: 'GET /v1/health/history?node=past' })
    await eventually('the history has begun', async () => (await entries()).startsWith('200'))
    await set('passing')
    await set('critical')
    const { index } = await indexOf('/v1/health/history')
    await set('passing')
    // Beyond the budget of a row, and so the end of the wait if it ran.
    const costly = filtered(
      `/v1/health/history?index=${index}&wait=10ms&`,
      60,
      (at) => `Output matches "[ab]{${800 + at}}[cd]"`,
    )
    expect(await send(costly)).toMatch(/^400 the filter takes too long for one row/)
    expect(await indexOf(costly.line.slice('GET '.length), '')).toMatchObject({ status: 200, index })
  })

  test('blocking queries with long filters cannot fill the memory, and leave room for ordinary ones', async () => {
    const { index } = await indexOf('/v1/catalog/nodes')
    const waiting = new AbortController()
    const long = (at: number): Sent =>
      filtered(`/v1/catalog/nodes?index=${index}&`, 15_000, (each) => `Node == n${at}x${each}`)
    const answers = many(40, (at) => send(long(at), '', waiting.signal))
    expect(await Promise.race(answers)).toMatch(/^429 requests with long addresses/)
    expect(await send({ line: 'GET /v1/catalog/nodes?filter=Node==a' }, '')).toBe('200 []')
    waiting.abort()
    const again = filtered('/v1/catalog/nodes?', 15_000, (each) => `Node == nx${each}`)
    await eventually('their memory is free again', async () => (await send(again, '')) === '200 []')
  })
})

async function indexOf(target: string, token = root): Promise<{ status: number; index: string | null }> {
  const response = await fetch(`http://${server.host}:8500${target}`, {
    headers: { 'x-consul-token': token },
  })
  await response.arrayBuffer()
  return { status: response.status, index: response.headers.get('x-consul-index') }
}

const exhausted = 8

function callOn(port: number, path: string, metadata: object): RawCall {
  const session = rawSession(`${server.host}:${port}`)
  onTestFinished(() => session.destroy())
  return rawCall(session, path, metadata)
}

describe('xDS', () => {
  const open = (token?: string): RawCall =>
    callOn(8502, methodPath('delta'), token ? { 'x-consul-token': token } : {})
  const subscription = (id: string, names: readonly string[] = []): Buffer =>
    framed(
      messageType('envoy.service.discovery.v3.DeltaDiscoveryRequest')
        .encode({ node: { id }, type_url: typeUrl(messageNames.cluster), resource_names_subscribe: names })
        .finish(),
    )
  const namesOf = (megabytes: number): string[] =>
    many(megabytes * 1_000, (at) => String(at).padEnd(1_000, 'a'))

  async function expectServed(names?: readonly string[]): Promise<void> {
    const Proxy = { DestinationServiceName: 'web', LocalServicePort: 8_080 }
    const body = { Kind: 'connect-proxy', Name: 'web-proxy', Port: 21_000, Proxy, Checks: [] }
    expect(await send({ line: 'PUT /v1/agent/service/register', body })).toMatch(/^200/)
    const proxy = open(root)
    await proxy.write(subscription('web-proxy', names))
    expect(await Promise.race([once(proxy.stream, 'data').then(() => 'served'), proxy.ended])).toBe('served')
  }

  test('60 streams without a token, each with 15 MB of names, are refused', async () => {
    const message = subscription('absent', namesOf(15))
    for (let at = 0; at < 60; at++) {
      const call = open()
      await call.write(message)
      const isKept = eventually('it is listed', async () => call.stream.closed || (await isListed('absent')))
      await isKept
      expect(call.stream.closed).toBe(true)
      expect(await call.ended).toMatchObject({
        code: exhausted,
        details: expect.stringContaining('not authorized'),
      })
    }
  })

  const isListed = async (id: string): Promise<boolean> =>
    (await send({ line: 'GET /v1/agent/connect/xds' })).includes(`"${id}"`)

  test('streams without a token share a small budget, also with unfinished requests, and crowd out no proxy', async () => {
    const message = subscription('absent', namesOf(3))
    const calls = many(20, () => open())
    for (const [at, call] of calls.entries()) await call.write(at % 2 ? message : message.subarray(0, -1))
    for (const call of calls.slice(0, 10))
      expect(await call.ended).toMatchObject({
        code: exhausted,
        details: expect.stringContaining('in total'),
      })
    await expectServed()
  })

  test('the streams of one token have a budget, and crowd out no other token', async () => {
    const { SecretID } = JSON.parse((await send({ line: 'PUT /v1/acl/token', body: {} })).slice(4)) as {
      SecretID: string
    }
    const message = subscription('absent', namesOf(10))
    const calls = many(6, () => open(SecretID))
    for (const call of calls) await call.write(message)
    expect(await calls.at(-1)?.ended).toMatchObject({
      code: exhausted,
      details: expect.stringContaining('one token'),
    })
    await expectServed(['*', ...namesOf(15)])
  })

  test('a request of millions of empty values is refused before it is decoded', async () => {
    const call = open(root)
    await call.write(framed(Buffer.alloc(16_000_000, Buffer.of(0x1a, 0))))
    expect(await call.ended).toMatchObject({ code: exhausted, details: expect.stringContaining('values') })
  })
})

describe('the port between agents', () => {
  const open = (): RawCall => callOn(8300, '/proconsul.agent.v1.Link/Exchange', { datacenter: 'dc1' })

  test('a message of millions of empty frames is refused before it is decoded', async () => {
    const call = open()
    await call.write(framed(Buffer.alloc(20_000_000, Buffer.of(0x0a, 0))))
    await eventually('the stream has ended', () => call.stream.readableEnded || call.stream.closed)
  })

  test('a message beyond the limit is refused when it is announced', async () => {
    const call = open()
    await call.write(prefix(640 * 1_048_576))
    expect(await call.ended).toMatchObject({ code: exhausted })
  })
})
