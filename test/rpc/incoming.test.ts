/** What a gRPC server lets arrive. These tests also notice if grpc-js changes the internals that `Intake` uses. */
import { once } from 'node:events'
import { createServer, type AddressInfo } from 'node:net'
import { gzipSync } from 'node:zlib'
import { Server, ServerCredentials, status, type ServerDuplexStream } from '@grpc/grpc-js'
import protobuf from 'protobufjs'
import { expect, onTestFinished, test } from 'vitest'
import { serverOptions } from '../../src/rpc/incoming/server-options.ts'
import { hasMoreValues } from '../../src/rpc/incoming/values.ts'
import { eventually } from '../support/eventually.ts'
import { framed, prefix, rawCall, rawSession } from '../support/raw-grpc.ts'

async function world() {
  const received: string[] = []
  const grpc = new Server(serverOptions({ messageBytesMax: 100_000, arrivingBytesMax: 120_000 }))
  const same = (bytes: Buffer): Buffer => bytes
  const handle = (call: ServerDuplexStream<Buffer, Buffer>): void => {
    call.on('data', (bytes: Buffer) => received.push(bytes.toString()))
  }
  grpc.register('/test/Take', handle, same, same, 'bidi')
  const injector = grpc.createConnectionInjector(ServerCredentials.createInsecure())
  const listener = createServer((socket) => injector.injectConnection(socket)).listen(0, '127.0.0.1')
  await once(listener, 'listening')
  const session = rawSession(`127.0.0.1:${(listener.address() as AddressInfo).port}`)
  onTestFinished(() => {
    session.destroy()
    grpc.forceShutdown()
    listener.close()
  })
  return { received, open: (metadata = {}) => rawCall(session, '/test/Take', metadata) }
}

test.each([1, 2, 3, 7, 100])('messages arrive whole and in order, in chunks of %i bytes', async (length) => {
  const { open, received } = await world()
  const texts = ['first', '', '', 'a', 'the last one']
  const bytes = Buffer.concat(texts.map((text) => framed(Buffer.from(text))))
  const call = open()
  for (let at = 0; at < bytes.length; at += length) await call.write(bytes.subarray(at, at + length))
  await eventually('all have arrived', () => received.length === texts.length)
  expect(received).toEqual(texts)
})

test('when incomplete messages fill the budget, the longest gives way', async () => {
  const { open, received } = await world()
  const [stalled, working] = [open(), open()]
  await stalled.write(framed(Buffer.alloc(100_000)).subarray(0, -1))
  for (let round = 0; round < 5; round++) await working.write(framed(Buffer.alloc(40_000)))
  expect(await stalled.ended).toMatchObject({ code: status.RESOURCE_EXHAUSTED })
  await eventually('the others have arrived', () => received.length === 5)
})

test('a message that is too long is refused when it is announced', async () => {
  const call = (await world()).open()
  await call.write(prefix(100_001))
  expect(await call.ended).toEqual({
    code: status.RESOURCE_EXHAUSTED,
    details: 'a message may have at most 100000 bytes, and this one has 100001',
  })
})

test('a compressed message is refused before it is inflated', async () => {
  const { open, received } = await world()
  const [call, packed] = [open({ 'grpc-encoding': 'gzip' }), gzipSync('a')]
  await call.write(Buffer.concat([prefix(packed.length, { isCompressed: true }), packed]))
  expect([(await call.ended).code, received]).toEqual([status.UNIMPLEMENTED, []])
})

const tree = protobuf
  .parse(
    'syntax = "proto3"; message Tree { repeated Tree trees = 1; uint32 id = 2; string text = 3; map<string, Tree> named = 4; repeated uint32 ids = 5; }',
  )
  .root.lookupType('Tree')
const empty = (count: number): object[] => Array.from({ length: count }, () => ({}))

test.each([
  ['a long text', { text: 'a'.repeat(1_000), id: 7 }, false],
  ['as many as allowed', { trees: empty(100) }, false],
  ['one more', { trees: empty(101) }, true],
  ['nested ones', { trees: [{ trees: empty(100) }] }, true],
  ['those in a map', { named: { a: { trees: empty(100) } } }, true],
  ['packed numbers', { ids: Array.from({ length: 101 }, () => 1) }, true],
])('values are counted: %s', (_, message, isTooMany) => {
  expect(hasMoreValues(100, tree, tree.encode(message).finish())).toBe(isTooMany)
})

test('values cannot hide in a field of another wire type', () => {
  const hidden = tree.encode({ trees: empty(60) }).finish()
  const numberAsText = Buffer.concat([Buffer.of(0x12, hidden.length), hidden])
  expect(tree.decode(numberAsText)).toHaveProperty('trees.length', 60)
  expect(() => hasMoreValues(50, tree, numberAsText)).toThrow('wrong wire type')
})
