import { createSocket } from 'node:dgram'
import { createServer as createPlainHttp2, createSecureServer } from 'node:http2'
import { createServer as createHttps } from 'node:https'
import { type AddressInfo, type Server, createServer as createTcp } from 'node:net'
import { networkInterfaces } from 'node:os'
import {
  createSecureContext,
  getCACertificates,
  setDefaultCACertificates,
  type SecureContext,
} from 'node:tls'
import { Server as GrpcServer, ServerCredentials, status } from '@grpc/grpc-js'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import type { CheckAction, TlsTerms } from '../../../../src/ports/local-services.ts'
import { cert, key } from './certificate.ts'
import { resultOf } from './result-of.ts'

const host = '127.0.14.3'
const timing = { intervalMs: 10_000, timeoutMs: 1_000 }
const careless: TlsTerms = { serverName: '', skipVerify: true }
const named: TlsTerms = { serverName: 'web.example', skipVerify: false }
const misnamed: TlsTerms = { serverName: 'db.example', skipVerify: false }

const endings: (() => unknown)[] = []
afterEach(async () => {
  for (let end = endings.pop(); end; end = endings.pop()) await end()
})

/** The certificate is trusted here, as one that the machine knows. */
const usualCertificates = getCACertificates('default')
beforeAll(() => setDefaultCACertificates([cert]))
afterAll(() => setDefaultCACertificates(usualCertificates))

async function serve(server: Server, name = host): Promise<string> {
  await new Promise<void>((listening) => server.listen(0, name, listening))
  endings.push(() => new Promise((closed) => server.close(closed)))
  return `${name}:${(server.address() as AddressInfo).port}`
}

async function freePort(): Promise<string> {
  const server = createTcp()
  const address = await serve(server)
  await new Promise((closed) => server.close(closed))
  endings.pop()
  return address
}

describe('certificates', () => {
  test.each([
    ['one of a stranger, if it is told not to look', careless, 'passing', ': Success'],
    ['the right one', named, 'passing', ': Success'],
    ['one with another name', misnamed, 'critical', `Hostname/IP does not match certificate's altnames`],
  ])('a TCP check meets %s', async (_what, tls, expected, said) => {
    const address = await serve(createHttps({ cert, key }))
    const result = await resultOf({ kind: 'tcp', address, tls, ...timing })
    expect(result).toEqual({ status: expected, output: expect.stringContaining(said) })
  })

  test.each([
    [careless, 'passing'],
    [named, 'passing'],
    [misnamed, 'critical'],
  ])('an HTTPS check with %j is %s', async (tls, expected) => {
    const address = await serve(createHttps({ cert, key }, (_request, response) => response.end('ok')))
    const request = {
      url: `https://${address}/`,
      method: 'GET',
      headers: {},
      body: '',
      followsRedirects: true,
    }
    expect((await resultOf({ kind: 'http', ...request, tls, ...timing })).status).toBe(expected)
  })
})

test('the certificate is checked for the host in the URL, whatever the Host header contains', async () => {
  const names: string[] = []
  const SNICallback = (name: string, answer: (error: null, context: SecureContext) => void): void => {
    names.push(name)
    answer(null, createSecureContext({ cert, key }))
  }
  const server = createHttps({ cert, key, SNICallback }, (_request, response) => response.end('ok'))
  const address = await serve(server, 'localhost')
  const reached = { status: 'passing', output: `TCP+TLS connect ${address}: Success` }
  expect(await resultOf({ kind: 'tcp', address, tls: careless, ...timing })).toEqual(reached)
  const request = { url: `https://${address}/`, method: 'GET', body: '', followsRedirects: true }
  const tls = { serverName: '', skipVerify: false }
  const headers = { Host: ['web.example'] }
  const { output } = await resultOf({ kind: 'http', ...request, headers, tls, ...timing })
  expect(output).toContain(`Hostname/IP does not match certificate's altnames: Host: localhost.`)
  expect(names).toEqual(['localhost', 'localhost'])
})

test('a gRPC check names the TLS server as its authority', async () => {
  const authorities: string[] = []
  const server = createSecureServer({ cert, key }, (request, response) => {
    authorities.push(request.authority)
    response.end()
  })
  const address = await serve(server)
  for (const tls of [named, careless]) await resultOf({ kind: 'grpc', address, tls, ...timing })
  expect(authorities).toEqual(['web.example', address])
})

describe('a UDP check', () => {
  const udp = (address: string): CheckAction => ({ kind: 'udp', address, ...timing })

  test('passes when there is an answer, and when there is none in time', async () => {
    const server = createSocket('udp4')
    await new Promise<void>((bound) => server.bind(0, host, bound))
    endings.push(() => new Promise<void>((closed) => server.close(closed)))
    const address = `${host}:${server.address().port}`
    const passing = { status: 'passing', output: `UDP connect ${address}: Success` }
    const asked = new Promise((seen) => server.once('message', seen))
    expect(await resultOf(udp(address), 4_096, asked)).toEqual(passing)
    server.on('message', (_message, { port, address: from }) => server.send('here', port, from))
    expect(await resultOf(udp(address))).toEqual(passing)
  })

  test('is critical when there is no route to the host', async () => {
    // Nobody may send to this one without having asked for it.
    const address = '255.255.255.255:9'
    const output = expect.stringMatching(/^dial udp 255\.255\.255\.255:9: connect: /)
    expect(await resultOf(udp(address))).toEqual({ status: 'critical', output })
  })

  test('is critical when no server listens', async () => {
    const address = await freePort()
    const output = `read udp ${address}: connection refused`
    expect(await resultOf(udp(address))).toEqual({ status: 'critical', output })
  })
})

describe('an H2PING check', () => {
  const passing = { status: 'passing', output: 'HTTP2 ping was successful' }

  test('passes when the ping comes back, with and without TLS', async () => {
    const plain = await serve(createPlainHttp2())
    expect(await resultOf({ kind: 'h2ping', address: plain, ...timing })).toEqual(passing)
    const secure = await serve(createSecureServer({ cert, key }))
    expect(await resultOf({ kind: 'h2ping', address: secure, tls: named, ...timing })).toEqual(passing)
  })

  test.each([
    ['a', 'missing port in address'],
    ['a b:1', 'a b:1 is not a valid address'],
  ])('of %s can only be critical', async (address, said) => {
    const result = await resultOf({ kind: 'h2ping', address, ...timing })
    expect(result).toEqual({ status: 'critical', output: expect.stringContaining(said) })
  })

  const isZoneThere = networkInterfaces()['lo']?.some(({ address }) => address === '::1')
  test.skipIf(!isZoneThere)('reaches an address with a zone', async () => {
    const server = createPlainHttp2()
    const address = (await serve(server, '::1')).replace('::1', '[::1%lo]')
    expect(await resultOf({ kind: 'h2ping', address, ...timing })).toEqual(passing)
  })

  test('is critical when no server listens, or one with another protocol', async () => {
    const closed = await freePort()
    expect(await resultOf({ kind: 'h2ping', address: closed, ...timing })).toEqual({
      status: 'critical',
      output: `Failed to dial to ${closed}: dial tcp ${closed}: connect: connection refused`,
    })
    const other = await serve(
      createTcp((socket) =>
        socket
          .on('error', () => {})
          .resume()
          .end('HTTP/1.1 400 Bad Request\r\n\r\n'),
      ),
    )
    expect((await resultOf({ kind: 'h2ping', address: other, ...timing })).status).toBe('critical')
  })
})

describe('a gRPC check', () => {
  const grpc = (address: string, tls?: TlsTerms): CheckAction => ({ kind: 'grpc', address, tls, ...timing })
  const statuses: Readonly<Record<string, number>> = { '': 1, web: 1, db: 2, ['x'.repeat(200)]: 1 }

  async function serveHealth(credentials: ServerCredentials): Promise<string> {
    const server = new GrpcServer()
    const check = {
      path: '/grpc.health.v1.Health/Check',
      requestStream: false,
      responseStream: false,
      requestSerialize: (bytes: Buffer) => bytes,
      requestDeserialize: (bytes: Buffer) => ({
        service: bytes.subarray(bytes.length > 128 ? 3 : 2).toString(),
      }),
      responseSerialize: (health: number) => Buffer.of(8, health),
      responseDeserialize: (bytes: Buffer) => bytes,
    } as const
    server.addService(
      { check },
      {
        check: (
          { request }: { request: { service: string } },
          reply: (error: object | null, health?: number) => void,
        ): void => {
          const health = statuses[request.service]
          if (health === undefined) reply({ code: status.NOT_FOUND, details: 'unknown service' })
          else reply(null, health)
        },
      },
    )
    endings.push(() => server.forceShutdown())
    const port = await new Promise<number>((resolve, reject) =>
      server.bindAsync(`${host}:0`, credentials, (error, bound) => (error ? reject(error) : resolve(bound))),
    )
    return `${host}:${port}`
  }

  test('checks the whole server, or one of its services', async () => {
    const address = await serveHealth(ServerCredentials.createInsecure())
    for (const target of [address, `${address}/web`, `${address}/${'x'.repeat(200)}`]) {
      const output = `gRPC check ${target}: success`
      expect(await resultOf(grpc(target))).toEqual({ status: 'passing', output })
    }
    expect(await resultOf(grpc(`${address}/db`))).toEqual({
      status: 'critical',
      output: `gRPC application didn't report service healthy`,
    })
    expect(await resultOf(grpc(`${address}/none`))).toEqual({
      status: 'critical',
      output: 'rpc error: code = NotFound desc = unknown service',
    })
  })

  test('uses TLS if configured', async () => {
    const pair = { cert_chain: Buffer.from(cert), private_key: Buffer.from(key) }
    const address = await serveHealth(ServerCredentials.createSsl(null, [pair]))
    expect((await resultOf(grpc(address, careless))).status).toBe('passing')
    expect((await resultOf(grpc(address, named))).status).toBe('passing')
    expect((await resultOf(grpc(address, misnamed))).status).toBe('critical')
  })

  test('is critical when no server listens, and after a timeout', async () => {
    const closed = await freePort()
    expect(await resultOf(grpc(closed))).toEqual({
      status: 'critical',
      output: expect.stringMatching(/^rpc error: code = Unavailable desc = dial tcp .*: connection refused$/),
    })
    const silent = createTcp()
    const connected = new Promise((seen) => silent.once('connection', seen))
    silent.on('connection', (socket) => endings.push(() => socket.destroy()))
    expect(await resultOf(grpc(await serve(silent)), 4_096, connected)).toEqual({
      status: 'critical',
      output: 'rpc error: code = DeadlineExceeded desc = context deadline exceeded',
    })
  })
})
