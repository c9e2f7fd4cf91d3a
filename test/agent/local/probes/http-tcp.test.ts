import dns from 'node:dns/promises'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { syncBuiltinESMExports } from 'node:module'
import { type AddressInfo, createServer as createTcpServer, type Server as TcpServer } from 'node:net'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import type { CheckAction } from '../../../../src/ports/local-services.ts'
import { probeOf } from '../../../../src/agent/local/probes/index.ts'
import type { ProbeResult } from '../../../../src/agent/local/probes/probe.ts'
import { type HttpAction, httpCheck, resultOf } from './result-of.ts'

const host = '127.0.14.1'
let server: Server
let base: string
/** The same for another host. */
let stranger: Server
let elsewhere: string
let lastRequest: { method?: string; headers: IncomingMessage['headers']; body: string }

const otherProtocol = 'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: x\r\n\r\n'

/** As a script writes it. */
const byHand = `HTTP/1.1 200 OK\nX-Long: ${'x'.repeat(20_000)}\n\nall is well`

async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
  let body = ''
  for await (const chunk of request) body += String(chunk)
  lastRequest = { method: request.method ?? '', headers: request.headers, body }
  const path = request.url ?? ''
  if (path === '/silent') return
  if (path === '/begun') return void response.writeHead(200).write('so far')
  if (path === '/endless') return void response.writeHead(302, { Location: '/status/200' }).write('so far')
  if (path === '/other') return void request.socket.end(otherProtocol)
  if (path === '/by-hand') return void request.socket.end(byHand)
  if (path === '/moved') response.writeHead(302, { Location: '/status/200' }).end()
  else if (path === '/away') response.writeHead(302, { Location: `${elsewhere}/status/200` }).end()
  else if (path === '/nonsense') response.writeHead(302, { Location: 'http://%zz@web/' }).end()
  else if (path === '/circle') response.writeHead(302, { Location: '/circle' }).end()
  else if (path === '/long') response.end('ä'.repeat(100_000))
  else response.writeHead(Number(path.split('/')[2])).end('all is well')
}

async function serve(address: string): Promise<[Server, string]> {
  const started = createServer((request, response) => void answer(request, response))
  await new Promise<void>((listening) => started.listen(0, address, listening))
  return [started, `http://${address}:${(started.address() as AddressInfo).port}`]
}

beforeAll(async () => {
  ;[server, base] = await serve(host)
  ;[stranger, elsewhere] = await serve('127.0.14.5')
})

afterAll(async () => {
  for (const each of [server, stranger]) {
    each.closeAllConnections()
    await new Promise((closed) => each.close(closed))
  }
})

const timing = { intervalMs: 10_000, timeoutMs: 10_000 }

const http = (path: string, changes: Partial<HttpAction> = {}): HttpAction => httpCheck(base + path, changes)

function tcp(address: string): CheckAction {
  return { kind: 'tcp', address, ...timing }
}

/** An address where nothing listens, because what listened there was closed. */
async function closedPort(): Promise<number> {
  const closed: TcpServer = createTcpServer()
  await new Promise<void>((listening) => closed.listen(0, host, listening))
  const { port } = closed.address() as AddressInfo
  await new Promise((done) => closed.close(done))
  return port
}

describe('an HTTP check', () => {
  test.each([
    [200, 'passing', 'OK'],
    [204, 'passing', 'No Content'],
    [429, 'warning', 'Too Many Requests'],
    [404, 'critical', 'Not Found'],
    [503, 'critical', 'Service Unavailable'],
  ])('answer %i is %s', async (code, status, reason) => {
    const output = `HTTP GET ${base}/status/${code}: ${code} ${reason} Output: ${code === 204 ? '' : 'all is well'}`
    expect(await resultOf(http(`/status/${code}`))).toEqual({ status, output })
  })

  test('sends its method, headers and body', async () => {
    const headers = { 'X-Token': ['secret'], Host: ['web.example'] }
    const { status } = await resultOf(http('/status/200', { method: 'POST', headers, body: 'ping' }))
    expect(status).toBe('passing')
    expect(lastRequest).toMatchObject({
      method: 'POST',
      body: 'ping',
      headers: { 'x-token': 'secret', host: 'web.example' },
    })
    expect(lastRequest.headers.connection).toBe('close')
  })

  test.each(['', 'é'])('sends headers in UTF-8, with the body "%s"', async (body) => {
    await resultOf(http('/status/200', { method: 'POST', headers: { 'X-Name': ['é中'] }, body }))
    expect(lastRequest).toMatchObject({ body, headers: { 'x-name': Buffer.from('é中').toString('latin1') } })
  })

  test('follows redirects, without the body', async () => {
    const result = await resultOf(http('/moved', { method: 'POST', body: 'ping' }))
    expect(result).toEqual({
      status: 'passing',
      output: `HTTP POST ${base}/moved: 200 OK Output: all is well`,
    })
    expect(lastRequest).toMatchObject({ method: 'GET', body: '' })
  })

  test('treats a redirect as the response if configured', async () => {
    const result = await resultOf(http('/moved', { followsRedirects: false }))
    expect(result).toEqual({ status: 'critical', output: `HTTP GET ${base}/moved: 302 Found Output: ` })
  })

  test('does not send headers for the first host to another', async () => {
    const headers = { Authorization: ['secret'], Cookie: ['a=b'], Host: ['web.example'], 'X-Own': ['1'] }
    expect((await resultOf(http('/away', { headers }))).status).toBe('passing')
    expect(lastRequest.headers).toMatchObject({ 'x-own': '1', host: new URL(elsewhere).host })
    expect(lastRequest.headers).not.toHaveProperty('authorization')
    expect(lastRequest.headers).not.toHaveProperty('cookie')
  })

  test('leaves no connection behind, even if the answer that leads elsewhere never ends', async () => {
    const closed = new Promise((end) => server.once('connection', (socket) => socket.once('close', end)))
    expect((await resultOf(http('/endless'))).status).toBe('passing')
    await closed
  })

  test.each([
    [
      'leads to a URL that is none',
      '/nonsense',
      'the user or password for web has an invalid escape; write a percent sign as %25',
    ],
    ['leaves HTTP', '/other', 'the server switched to another protocol'],
  ])('is critical if the answer %s', async (_what, path, reason) => {
    const output = `Get "${base}${path}": ${reason}`
    expect(await resultOf(http(path))).toEqual({ status: 'critical', output })
  })

  test('takes an answer that is not quite HTTP', async () => {
    const output = `HTTP GET ${base}/by-hand: 200 OK Output: all is well`
    expect(await resultOf(http('/by-hand'))).toEqual({ status: 'passing', output })
  })

  test('is judged by the status, even if the body does not end in time', async () => {
    const channel = 'http.client.response.finish'
    const { promise: begun, resolve } = Promise.withResolvers<unknown>()
    subscribe(channel, resolve)
    const output = expect.stringMatching(/: 200 OK Output: (so far)?$/)
    expect(await resultOf(http('/begun'), 4_096, begun)).toEqual({ status: 'passing', output })
    unsubscribe(channel, resolve)
  })

  test('gives up when redirects go round in a circle', async () => {
    const output = `Get "${base}/circle": stopped after 10 redirects`
    expect(await resultOf(http('/circle'))).toEqual({ status: 'critical', output })
  })

  test('keeps the first 4096 bytes of the body, and no half characters', async () => {
    const { output } = await resultOf(http('/long'))
    expect(output).toBe(`HTTP GET ${base}/long: 200 OK Output: ${'ä'.repeat(2048)}`)
  })

  test('stores less output if configured', async () => {
    const { output } = await resultOf(http('/status/200'), 6)
    expect(output).toBe(`HTTP GET ${base}/status/200: 200 OK Output: all is`)
  })

  test.each([
    ['xx', 'Get "xx": unsupported protocol scheme ""'],
    ['ftp://xx', 'Get "ftp://xx": unsupported protocol scheme "ftp"'],
  ])('of %s can only be critical', async (url, output) => {
    expect(await resultOf(http('', { url }))).toEqual({ status: 'critical', output })
  })

  test('a refused connection is critical, and the output contains the address', async () => {
    const port = await closedPort()
    const output = `Get "http://${host}:${port}/": dial tcp ${host}:${port}: connect: connection refused`
    expect(await resultOf(http('', { url: `http://${host}:${port}/` }))).toEqual({
      status: 'critical',
      output,
    })
  })

  test('of a server without TLS is critical, with the reason', async () => {
    const url = base.replace('http', 'https')
    const output = `Get "${url}/": tls: wrong version number`
    expect(await resultOf(http('', { url }))).toEqual({ status: 'critical', output })
  })

  test('a run that times out is critical, with the reason', async () => {
    const asked = new Promise((seen) => server.once('request', seen))
    const result = new Promise<ProbeResult>((done) => {
      const abort = probeOf(http('/silent'), 4_096)?.(done)
      void asked.then(() => abort?.('timeout'))
    })
    expect(await result).toEqual({ status: 'critical', output: `Get "${base}/silent": i/o timeout` })
  })
})

test('localhost is not looked up, so its checks need no name server and no hosts file', async () => {
  const [local, url] = await serve('localhost')
  const asked = vi.spyOn(dns, 'lookup')
  syncBuiltinESMExports()
  expect((await resultOf(http('', { url: `${url}/status/200` }))).status).toBe('passing')
  expect((await resultOf(tcp(url.slice('http://'.length)))).status).toBe('passing')
  expect(asked).not.toHaveBeenCalled()
  asked.mockRestore()
  syncBuiltinESMExports()
  await new Promise((closed) => local.close(closed))
})

test('an address without a host is on this one', async () => {
  const [local, url] = await serve('localhost')
  const port = url.slice('http://localhost'.length)
  expect((await resultOf(http('', { url: `http://${port}/status/200` }))).status).toBe('passing')
  expect(await resultOf(tcp(port))).toEqual({ status: 'passing', output: `TCP connect ${port}: Success` })
  await new Promise((closed) => local.close(closed))
})

describe('a TCP check', () => {
  test('passes when the port accepts', async () => {
    const address = base.slice('http://'.length)
    expect(await resultOf(tcp(address))).toEqual({
      status: 'passing',
      output: `TCP connect ${address}: Success`,
    })
  })

  test('is critical when the port refuses connections', async () => {
    const address = `${host}:${await closedPort()}`
    const output = `dial tcp ${address}: connect: connection refused`
    expect(await resultOf(tcp(address))).toEqual({ status: 'critical', output })
  })
  test('of an address without a port can only be critical', async () => {
    const output = 'dial tcp: address web: missing port in address'
    expect(await resultOf(tcp('web'))).toEqual({ status: 'critical', output })
  })
})
