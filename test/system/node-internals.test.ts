/** Each of these fails if a new release of Node.js changes a private part. Shared reads are tested with the proxy's buffers. */
import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { connect, createServer } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { createServer as createTlsServer, TLSSocket } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import type { AddressInfo, Server, Socket } from 'node:net'
import { checkNodeInternals } from '../../src/system/node-internals/check.ts'
import { allowHalfOpen, parserOf, wrapCallback } from '../../src/system/node-internals/http-server.ts'
import {
  expectingBytes,
  handleOf,
  makeBlocking,
  rawSocketOf,
  readNextTurn,
} from '../../src/system/node-internals/sockets.ts'
import { allowPartialTrustChain } from '../../src/system/node-internals/tls-server.ts'

async function connectTo(server: Server) {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [accepted] = (await once(server, 'connection')) as [Socket]
  onTestFinished(() => {
    for (const socket of [client, accepted]) socket.destroy()
    server.close()
  })
  return { client, accepted }
}

test('the check at start-up finds every part in this Node.js', () => {
  expect(checkNodeInternals()).toEqual([])
})

test('the check at start-up names the effect of a missing part', async () => {
  const { accepted } = await connectTo(createServer())
  const tcp = Object.getPrototypeOf(handleOf(accepted)) as object
  Object.defineProperty(tcp, 'setBlocking', { value: undefined, configurable: true })
  const warnings = checkNodeInternals()
  Reflect.deleteProperty(tcp, 'setBlocking')
  expect(warnings).toEqual([
    expect.stringContaining(`on Node.js ${process.version}, Envoy may lose log lines`),
  ])
})

test('a TLS socket leads to its TCP socket, and any other to itself', async () => {
  const { accepted } = await connectTo(createServer())
  expect(rawSocketOf(new TLSSocket(accepted, { isServer: true }))).toBe(accepted)
  expect(rawSocketOf(accepted)).toBe(accepted)
})

test('a socket that skips a turn still reads everything', async () => {
  const { client, accepted } = await connectTo(createServer())
  readNextTurn(accepted)
  client.end('hello')
  expect(Buffer.concat(await accepted.toArray()).toString()).toBe('hello')
})

test('waiting bytes are expected for one turn only', async () => {
  const { client } = await connectTo(createServer())
  const handle = handleOf(expectingBytes(client)) ?? {}
  expect(handle.hasPendingRead?.()).toBe(false)
  await nextTurn()
  expect(Object.hasOwn(handle, 'hasPendingRead')).toBe(false)
})

test('a blocking socket has handed its bytes to the system when write returns', async () => {
  const { client, accepted } = await connectTo(createServer())
  if (client.connecting) await once(client, 'connect')
  makeBlocking(client)
  client.write('hello')
  client.destroy()
  expect(String((await once(accepted, 'data'))[0])).toBe('hello')
})

test('the callbacks of the HTTP parser see the fields of a long head, and each read', async () => {
  const server = createHttpServer((_, response) => response.end())
  const { client, accepted } = await connectTo(server)
  const parser = parserOf(accepted)
  if (!parser) throw new Error('the connection has no parser')
  const seen = { fields: 0, bytes: 0 }
  let restore = (): unknown => undefined
  wrapCallback(parser, 'kOnHeaders', (original) => {
    restore = () => wrapCallback(parser, 'kOnHeaders', () => original)
    return function (fields, url) {
      seen.fields += fields.length / 2
      original.call(this, fields, url)
    }
  })
  wrapCallback(
    parser,
    'kOnExecute',
    (original) =>
      function (result) {
        seen.bytes += Number(result)
        original.call(this, result)
      },
  )
  const head = `GET / HTTP/1.1\r\nHost: a\r\n${'X-Field: 1\r\n'.repeat(39)}\r\n`
  client.write(head)
  await once(client, 'data')
  restore()
  expect(seen).toEqual({ fields: 40, bytes: head.length })
})

test('a client that has closed its sending side gets its response', async () => {
  const server = createHttpServer((request, response) =>
    request.socket.once('end', () => response.end('late')),
  )
  allowHalfOpen(server)
  const { client } = await connectTo(server)
  client.end('GET / HTTP/1.1\r\nHost: a\r\n\r\n')
  expect(Buffer.concat(await client.toArray()).toString()).toMatch(/late$/)
})

test('a TLS server without a reachable context is an error that names the remedy', () => {
  const server = createTlsServer()
  allowPartialTrustChain(server)
  Reflect.deleteProperty(server, '_sharedCreds')
  expect(() => allowPartialTrustChain(server)).toThrow('update Proconsul, or go back to an earlier Node.js')
})
