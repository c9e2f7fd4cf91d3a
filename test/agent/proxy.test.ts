/** Checks, watch handlers and the command line go through the proxy of the environment, as Consul's do. */
import { createServer as createHttpServer, type Server } from 'node:http'
import { createServer as createHttps } from 'node:https'
import { type AddressInfo, connect } from 'node:net'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { runHandler } from '../../src/agent/programs/watch-handlers.ts'
import { ApiClient } from '../../src/api/client/client.ts'
import { cert, key } from './local/probes/certificate.ts'
import { type HttpAction, httpCheck, resultOf } from './local/probes/result-of.ts'

const host = '127.0.14.7'
let proxy: Server
/** Behind the proxy: nobody else knows its name. */
let secure: Server
let asked: string[]

const portOf = (server: Server): number => (server.address() as AddressInfo).port

beforeEach(async () => {
  asked = []
  proxy = createHttpServer((request, response) => {
    asked.push(`${request.method} ${request.url} ${request.headers['proxy-authorization'] ?? ''}`.trim())
    response.end('well')
  })
  proxy.on('connect', (request, client) => {
    asked.push(`CONNECT ${request.url}`)
    const server = connect(portOf(secure), host, () => {
      client.write('HTTP/1.1 200 Connection established\r\n\r\n')
      client.pipe(server).pipe(client)
    })
    server.on('close', () => client.destroy())
    for (const socket of [client, server]) socket.on('error', () => {})
  })
  secure = createHttps({ cert, key }, (_request, response) => response.end('well'))
  for (const server of [proxy, secure])
    await new Promise<void>((listening) => server.listen(0, host, listening))
  vi.stubEnv('HTTP_PROXY', `http://me:secret@${host}:${portOf(proxy)}`)
  vi.stubEnv('HTTPS_PROXY', `${host}:${portOf(proxy)}`)
  vi.stubEnv('NO_PROXY', '')
})

afterEach(async () => {
  vi.unstubAllEnvs()
  for (const server of [proxy, secure]) {
    server.closeAllConnections()
    await new Promise((closed) => server.close(closed))
  }
})

const check = (url: string, changes: Partial<HttpAction> = {}): HttpAction =>
  httpCheck(url, { tls: { serverName: '', skipVerify: true }, ...changes })

test('a check can reach its target through a proxy', async () => {
  const url = 'http://app.internal.example:8081/health'
  expect(await resultOf(check(url))).toEqual({
    status: 'passing',
    output: `HTTP GET ${url}: 200 OK Output: well`,
  })
  const headers = { Host: ['web.example:80'] }
  expect((await resultOf(check(url, { headers }))).status).toBe('passing')
  const login = `Basic ${Buffer.from('me:secret').toString('base64')}`
  expect(asked).toEqual([`GET ${url} ${login}`, `GET http://web.example:80/health ${login}`])
})

test('a check over TLS gets a tunnel', async () => {
  expect((await resultOf(check('https://app.internal.example/'))).status).toBe('passing')
  expect(asked).toEqual(['CONNECT app.internal.example:443'])
})

test('local targets never use the proxy', async () => {
  const { output } = await resultOf(check(`http://${host}:1/`))
  expect(output).toContain(`dial tcp ${host}:1: connect: connection refused`)
  expect(asked).toEqual([])
})

test.each(['http', 'https'])('a check over %s reports that the proxy is down', async (scheme) => {
  vi.stubEnv(`${scheme.toUpperCase()}_PROXY`, `${host}:1`)
  const url = `${scheme}://app.internal.example/`
  const reason = `proxyconnect tcp: dial tcp ${host}:1: connect: connection refused`
  expect(await resultOf(check(url))).toEqual({ status: 'critical', output: `Get "${url}": ${reason}` })
})

test('an unresponsive proxy delays a check no longer than its timeout', async () => {
  const silent = createHttpServer()
  const connected = new Promise<void>((resolve) => {
    silent.on('connect', (_request, client) => {
      client
        .on('error', () => {})
        .on('end', () => client.destroy())
        .resume()
      resolve()
    })
  })
  await new Promise<void>((listening) => silent.listen(0, host, listening))
  vi.stubEnv('HTTPS_PROXY', `${host}:${portOf(silent)}`)
  const url = 'https://app.internal.example/'
  expect(await resultOf(check(url), 4_096, connected)).toEqual({
    status: 'critical',
    output: `Get "${url}": i/o timeout`,
  })
  await new Promise((closed) => silent.close(closed))
})

test('handlers of watches and the command line go through it too', async () => {
  const handler = {
    kind: 'http',
    method: 'POST',
    headers: {},
    timeoutMs: 60_000,
    tlsSkipVerify: true,
  } as const
  const news = { index: '7', payload: '{}' }
  expect(await runHandler({ ...handler, url: 'http://hook.example/a' }, news)).toBe('well')
  expect(await runHandler({ ...handler, url: 'https://hook.example/' }, news)).toBe('well')
  const client = new ApiClient({ address: 'http://agent.example:8500/consul' })
  expect((await client.request('GET', '/v1/agent/self', { query: 'a' })).body.toString()).toBe('well')
  const login = `Basic ${Buffer.from('me:secret').toString('base64')}`
  expect(asked).toEqual([
    `POST http://hook.example/a ${login}`,
    'CONNECT hook.example:443',
    `GET http://agent.example:8500/consul/v1/agent/self?a ${login}`,
  ])
})

test('the command line names a proxy that is down, or that it cannot use', async () => {
  const ask = () => new ApiClient({ address: 'agent.example:8500' }).request('GET', '/')
  vi.stubEnv('HTTP_PROXY', `http://me:secret@${host}:1`)
  await expect(ask()).rejects.toThrow(`through the proxy ${host}:1: connect ECONNREFUSED`)
  vi.stubEnv('HTTP_PROXY', `http://me:100%@${host}:1`)
  await expect(ask()).rejects.toThrow(
    `password for ${host}:1 has an invalid escape; write a percent sign as %25`,
  )
  vi.stubEnv('HTTP_PROXY', `ftp://${host}:1`)
  expect(ask).toThrow('the proxy in HTTP_PROXY is invalid')
})
