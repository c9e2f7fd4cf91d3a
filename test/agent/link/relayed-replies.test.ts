import { randomBytes } from 'node:crypto'
import { buffer } from 'node:stream/consumers'
import { Server, ServerCredentials } from '@grpc/grpc-js'
import { expect, onTestFinished, test } from 'vitest'
import { IncomingBody } from '../../../src/agent/link/incoming-body.ts'
import { AgentLink, LinkService } from '../../../src/agent/link/index.ts'
import { withWanAddresses } from '../../../src/api/index.ts'
import { encodedReply } from '../../../src/api/replies.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { memory } from '../../../src/system/memory.ts'
import type { Encoded } from '../../../src/consul-json/encode.ts'
import { apiRequest, type ApiHandler, type ApiRequest } from '../../../src/ports/request.ts'
import { plainText } from '../../../src/rpc/credentials.ts'
import { streamOptions } from '../../../src/rpc/outgoing-stream.ts'
import { eventually } from '../../support/eventually.ts'
import { exhaustMemory } from '../../support/memory-account.ts'
import { classify } from '../../support/routes.ts'

/** A handler that relays to a server, which answers everything with `body`. */
async function relayTo(body: Encoded): Promise<{ readonly relay: ApiHandler; readonly seen: ApiRequest[] }> {
  const seen: ApiRequest[] = []
  const server = new Server(streamOptions)
  const answer: ApiHandler = async (request) => {
    seen.push(request)
    return encodedReply(request, body, {})
  }
  new LinkService(answer, 'dc1').addTo(server)
  const port = await new Promise<number>((resolve, reject) => {
    const insecure = ServerCredentials.createInsecure()
    server.bindAsync('127.0.11.9:0', insecure, (error, at) => (error ? reject(error) : resolve(at)))
  })
  const link = new AgentLink({ log: silentLogger, datacenter: 'dc1', credentials: plainText })
  onTestFinished(() => {
    link.close()
    server.forceShutdown()
  })
  const address = `127.0.11.9:${port}`
  await eventually('the link is open', () => link.isReady(address))
  return { relay: (request) => link.request(address, request), seen }
}

const ofClient = (target: string) =>
  classify({ ...apiRequest('GET', target), caller: { remoteAddress: '10.0.0.1' } })
const long = randomBytes(3_000_000)

test('a long reply for an HTTP client is streamed, with its length', async () => {
  const { relay, seen } = await relayTo(long)
  const { headers, body, stream } = await relay(ofClient('/v1/kv/?recurse'))
  expect([headers['Content-Length'], body.length]).toEqual([String(long.length), 0])
  expect((await buffer(stream as AsyncIterable<Buffer>)).equals(long)).toBe(true)
  expect(seen.map((request) => [request.headers, request.caller])).toEqual([[{}, {}]])
})

test('a streamed reply takes memory of the server until its reader leaves, and only such a one is refused', async () => {
  const [{ relay }, cancellation] = [await relayTo(long), new Cancellation()]
  const before = memory.heldBy('answers')
  await relay({ ...ofClient('/v1/kv/?recurse'), cancellation })
  expect(memory.heldBy('answers')).toBe(before + long.length)
  cancellation.cancel()
  await eventually('it is released', () => memory.heldBy('answers') === before)
  exhaustMemory('answers')
  expect((await relay(ofClient('/v1/kv/?recurse'))).status).toBe(429)
  expect((await relay(apiRequest('GET', '/v1/kv/?recurse'))).status).toBe(200)
})

test.each([
  ['a short reply', ofClient('/v1/kv/?recurse'), long.subarray(0, 1_048_576)],
  ['a reply that the agent reads itself', apiRequest('GET', '/v1/kv/?recurse'), long],
  ['a reply that names its datacenter', ofClient('/v1/query/web/execute'), long],
])('%s arrives whole', async (_, request, sent) => {
  const { body, stream } = await (await relayTo(sent)).relay(request)
  expect([body.equals(sent), stream]).toEqual([true, undefined])
})

test('the addresses in a long reply of another datacenter are translated', async () => {
  const node = { Address: '10.0.0.1', TaggedAddresses: { wan: '8.8.0.1' } }
  const { relay } = await relayTo(Buffer.from(JSON.stringify(Array.from({ length: 30_000 }, () => node))))
  const { headers, body } = await withWanAddresses(relay, 'dc2')(ofClient('/v1/catalog/nodes?dc=dc1'))
  expect((JSON.parse(body.toString()) as (typeof node)[]).at(-1)?.Address).toBe('8.8.0.1')
  expect(headers['Content-Length']).toBeUndefined()
})

/** A text of unknown length, which may end with an error. */
const inPieces = (text: Buffer, error?: Error): Encoded => ({
  async *[Symbol.asyncIterator]() {
    yield text.subarray(0, 5)
    yield text.subarray(5)
    if (error) throw error
  },
})

test('a text of unknown length is streamed for HTTP clients, and whole for agents that do not ask for that', async () => {
  const { relay } = await relayTo(inPieces(long))
  const { headers, stream } = await relay(ofClient('/v1/kv/?recurse'))
  expect(headers['Transfer-Encoding']).toBe('chunked')
  expect((await buffer(stream as AsyncIterable<Buffer>)).equals(long)).toBe(true)
  const whole = await relay(apiRequest('GET', '/v1/kv/?recurse'))
  expect([whole.body.equals(long), whole.headers['Transfer-Encoding']]).toEqual([true, undefined])
})

test('an error within a text of unknown length reaches the other agent', async () => {
  const { relay } = await relayTo(inPieces(long, new Error('broken')))
  const { stream } = await relay(ofClient('/v1/kv/?recurse'))
  await expect(buffer(stream as AsyncIterable<Buffer>)).rejects.toBeInstanceOf(Error)
})

test('the addresses in a text of unknown length are translated', async () => {
  const { relay } = await relayTo(inPieces(Buffer.from('[{"Address":"a","TaggedAddresses":{"wan":"b"}}]')))
  const { headers, body } = await withWanAddresses(relay, 'dc2')(ofClient('/v1/catalog/nodes?dc=dc1'))
  expect([JSON.parse(body.toString()), headers['Transfer-Encoding']]).toMatchObject([
    [{ Address: 'b' }],
    undefined,
  ])
})

test('the more bodies arrive at once, the less of each may wait for its reader', () => {
  const grants: number[] = []
  for (const bodies of [1, 8, 1_000]) {
    const body = new IncomingBody({ grant: (bytes) => void grants.push(bytes), giveUp: () => {} }, bodies)
    void body[Symbol.asyncIterator]().next()
  }
  expect(grants).toEqual([4_194_304, 1_048_576, 262_144])
})
