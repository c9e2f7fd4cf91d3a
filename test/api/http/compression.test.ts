import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { gunzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { gzippedText } from '../../../src/api/http/compression.ts'
import { indented, indentJson } from '../../../src/api/http/indent.ts'
import { startListener } from '../../../src/api/index.ts'
import { routes } from '../../support/routes.ts'

/** A text that cannot be compressed. */
function aText(pieces: number) {
  const made: Buffer[] = []
  const closed = Promise.withResolvers<void>()
  async function* read(): AsyncGenerator<Buffer> {
    try {
      while (made.length < pieces) yield made[made.push(randomBytes(262_144)) - 1] as Buffer
    } finally {
      closed.resolve()
    }
  }
  return { made, closed: closed.promise, stream: read() }
}

test('a long text is compressed only as far as it is read', async () => {
  const { made, stream } = aText(10)
  const compressed = gzippedText(stream)
  const { value: first } = await compressed.next()
  expect(made).toHaveLength(1)
  const whole = gunzipSync(Buffer.concat([first as Buffer, await buffer(compressed)]))
  expect([made.length, whole.equals(Buffer.concat(made))]).toEqual([10, true])
})

test('a text that breaks off does not become a valid archive', async () => {
  async function* broken(): AsyncGenerator<Buffer> {
    yield Buffer.from('[1,')
    throw new Error('the server was lost')
  }
  await expect(buffer(gzippedText(broken()))).rejects.toThrow('the server was lost')
})

test('a client that stops reading a compressed text holds only a small part of it', async () => {
  const pieces = 1_000
  const { made, closed, stream } = aText(pieces)
  const reply = {
    status: 200,
    headers: { 'Content-Length': String(pieces * 262_144) },
    body: Buffer.alloc(0),
    stream,
  }
  const settings = { host: '127.0.13.7', port: 0, timeLimits: { headMs: 60_000, stalledMs: 200 } }
  const listener = await startListener({ routes, handler: async () => reply }, settings)
  onTestFinished(() => listener.stop())
  const request = get({
    ...listener.address,
    path: '/v1/kv/?recurse',
    headers: { 'Accept-Encoding': 'gzip' },
  })
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  response.on('error', () => {})
  await closed
  request.destroy()
  expect(response.headers['content-encoding']).toBe('gzip')
  expect(made.length).toBeLessThan(pieces / 4)
})

test('slow readers of an indented response share one copy', async () => {
  const json = Buffer.from('{"a":[1,2]}')
  const first = await indented(json)
  expect(await indented(json)).toBe(first)
})

test('a text whose indentation would take megabytes is left as it is', async () => {
  const deep = `${'['.repeat(5_000)}1${']'.repeat(5_000)}`
  expect(await indentJson(deep)).toBe(deep)
})
