import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { createServer as createSecureServer } from 'node:https'
import { connect, createServer, type Socket } from 'node:net'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { describe, expect, onTestFinished, test } from 'vitest'
import { HttpClient } from '../../../src/net/http/client.ts'
import { fetchWith } from '../../../src/net/http/fetch.ts'
import { anyRedirect, headersAfter, type Redirect, redirectIn } from '../../../src/net/http/redirects.ts'
import { userAgent } from '../../../src/base/version.ts'
import { cert, key } from '../../agent/local/probes/certificate.ts'
import { recordTypes, relayAhead } from '../../support/fast-relay.ts'
import { aServer, hostA, hostB, listening, redirecting } from './servers.ts'

const client = new HttpClient({ environment: {} })

test('a request has a User-Agent, its JSON, its token and its path as it is', async () => {
  const { url, heard } = await aServer((response) => response.writeHead(418).end('tea'))
  const { status, body } = await client.send({
    url,
    path: '/a/../b',
    method: 'DELETE',
    json: ['ä'],
    token: 't',
  })
  await client.send({ url, headers: { 'User-Agent': 'own' } })
  expect([status, String(body)]).toEqual([418, 'tea'])
  const headers = { 'user-agent': userAgent, authorization: 'Bearer t', 'content-type': 'application/json' }
  expect(heard).toMatchObject([
    { line: 'DELETE /a/../b', headers, body: '["ä"]' },
    { headers: { 'user-agent': 'own' } },
  ])
})

describe('limits', () => {
  test('the time limit holds for the head and for the body', async () => {
    for (const { url } of [await aServer(() => {}), await aServer((response) => response.write('a'))]) {
      const error = { code: 'ETIMEDOUT', message: 'timed out after 200ms' }
      await expect(client.send({ url, timeoutMs: 200 })).rejects.toMatchObject(error)
    }
  })

  test('silence ends a stream', async () => {
    const { url } = await aServer((response) => response.write('a'))
    const read = client.open({ url, idleMs: 200 }).then(({ body }) => text(body))
    await expect(read).rejects.toThrow('silent for 200ms')
  })

  test('a body may have the allowed size, and no more', async () => {
    const { url } = await aServer((response) => response.end('12345'))
    expect(String((await client.send({ url, bodyBytesMax: 5 })).body)).toBe('12345')
    await expect(client.send({ url, bodyBytesMax: 4 })).rejects.toMatchObject({ code: 'ETOOLARGE' })
  })

  test('a body that breaks off is an error', async () => {
    const { url } = await aServer((response) => response.write('a', () => response.destroy()))
    await expect(client.send({ url })).rejects.toMatchObject({ code: 'ECONNRESET' })
  })

  test('a signal ends a stream and its connection, and an aborted one sends nothing', async () => {
    const { url, sockets } = await aServer((response) => response.write('a'))
    const stop = new AbortController()
    const { body } = await client.open({ url, signal: stop.signal })
    const closed = new Promise((resolve) => sockets[0]?.on('close', resolve))
    stop.abort()
    await expect(text(body)).rejects.toThrow('the request was cancelled')
    await closed
    await expect(client.send({ url, signal: stop.signal })).rejects.toMatchObject({ code: 'ABORT_ERR' })
    expect(sockets).toHaveLength(1)
  })
})

describe('kept connections', () => {
  test('serve several requests, and close ends those that run', async () => {
    const { url, sockets } = await aServer((response, { line }) =>
      line === 'GET /' ? response.end() : response.write('a'),
    )
    const keeping = new HttpClient({ keepAlive: true, environment: {} })
    await keeping.send({ url })
    const { body } = await keeping.open({ url: `${url}/stream` })
    keeping.close()
    await expect(text(body)).rejects.toThrow('the request was cancelled')
    expect(sockets).toHaveLength(1)
  })

  test.each([
    ['GET', 200],
    ['PUT', 'ECONNRESET'],
  ])('that break end a %s with %s', async (method, outcome) => {
    const { url, heard } = await aServer((response) =>
      heard.length === 2 ? response.destroy() : response.end(),
    )
    const keeping = new HttpClient({ keepAlive: true, environment: {} })
    onTestFinished(() => keeping.close())
    await keeping.send({ url })
    const sent = keeping.send({ url, method })
    expect(await sent.then(({ status }) => status).catch(({ code }: { code: string }) => code)).toBe(outcome)
  })
})

describe('redirects', () => {
  test.each([
    [301, 'GET /b', ''],
    [302, 'GET /b', ''],
    [303, 'GET /b', ''],
    [307, 'POST /b', 'news'],
    [308, 'POST /b', 'news'],
  ])('after %i, a POST goes on as %s', async (status, line, body) => {
    const to = await aServer()
    const { url } = await redirecting(status, `${to.url}/b`)
    await client.send({ url, method: 'POST', body: 'news', token: 't', redirects: anyRedirect })
    expect(to.heard).toMatchObject([{ line, body, headers: { authorization: 'Bearer t' } }])
  })

  test('keep the bytes of an address that is not escaped', async () => {
    const to = await aServer()
    const { url } = await redirecting(302, Buffer.from(`${to.url}/首页?é`).toString('latin1'))
    await client.send({ url, redirects: anyRedirect })
    expect(to.heard).toMatchObject([{ line: 'GET /%E9%A6%96%E9%A1%B5?%C3%A9' }])
  })

  test('are the response without a rule, and for a body that cannot be sent again', async () => {
    const { url, heard } = await redirecting(307, '/')
    const streamed = { url, method: 'PUT', body: Readable.from(['a']), redirects: anyRedirect }
    expect([(await client.send({ url })).status, (await client.send(streamed)).status]).toEqual([307, 307])
    expect(heard).toHaveLength(2)
  })

  test('take no credentials to another host, nor from there to the next', async () => {
    const last = await aServer(undefined, hostB)
    const other = await aServer((response) => response.writeHead(307, { location: last.url }).end(), hostB)
    const { url } = await redirecting(307, other.url)
    const headers = { Cookie: 'a', 'X-Consul-Token': 'a', 'X-Api-Key': 'a', Accept: 'a' }
    await client.send({ url: url.replace('//', '//me:secret@'), headers, token: 'a', redirects: anyRedirect })
    for (const { heard } of [other, last])
      expect(Object.keys(heard[0]?.headers ?? {}).toSorted()).toEqual([
        'accept',
        'connection',
        'host',
        'user-agent',
      ])
  })

  test('take no credentials from HTTPS to HTTP', () => {
    const response = { statusCode: 307, headers: { location: `http://${hostA}/` } }
    const redirect = redirectIn(response, new URL(`https://${hostA}/`), 'GET') as Redirect
    expect(headersAfter(redirect, { authorization: 'a', 'x-vault-token': 'a', accept: 'a' })).toEqual({
      accept: 'a',
    })
  })
})

test('a server behind a proxy may answer the handshake at once', async () => {
  const { address } = await listening(
    createSecureServer({ cert, key }, (_, response) => response.end('well')),
  )
  const proxy = createHttpServer().on('connect', (_, socket: Socket) => {
    relayAhead(socket, hostA, Number(address.split(':')[1]), recordTypes.handshake)
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
  })
  const environment = { HTTPS_PROXY: (await listening(proxy)).address }
  const through = new HttpClient({ tls: { rejectUnauthorized: false }, environment })
  expect(String((await through.send({ url: 'https://web.invalid' })).body)).toBe('well')
})

describe('a SOCKS5 proxy', () => {
  /** Leads every connection to `address`, whatever was asked for. */
  async function aProxy(address: string, status = 0) {
    const said: string[] = []
    const serve = async (socket: Socket): Promise<void> => {
      for (const answer of [
        [5, 2],
        [1, 0],
        [5, status, 0, 1, 0, 0, 0, 0, 0, 0],
      ]) {
        said.push(String((await once(socket, 'data'))[0].toString('latin1')))
        socket.write(Buffer.from(answer))
      }
      if (status !== 0) return
      const [host = '', port] = address.split(':')
      socket.pipe(connect(Number(port), host).on('error', () => {})).pipe(socket)
    }
    const url = `socks5://me:secret@${(await listening(createServer((socket) => void serve(socket)))).address}`
    const tls = { rejectUnauthorized: false }
    return { said, through: new HttpClient({ tls, environment: { HTTP_PROXY: url, HTTPS_PROXY: url } }) }
  }

  test('gets the login and the name, for HTTP and HTTPS', async () => {
    const plain = (await aServer((response) => response.end('well'))).url.slice('http://'.length)
    const secure = await listening(createSecureServer({ cert, key }, (_, response) => response.end('well')))
    for (const [scheme, address, port] of [
      ['http', plain, '\x00\x50'],
      ['https', secure.address, '\x01\xbb'],
    ] as const) {
      const { said, through } = await aProxy(address)
      expect(String((await through.send({ url: `${scheme}://web.invalid` })).body)).toBe('well')
      expect(said).toEqual([
        '\x05\x02\x00\x02',
        '\x01\x02me\x06secret',
        `\x05\x01\x00\x03\x0bweb.invalid${port}`,
      ])
    }
  })

  test('may refuse', async () => {
    const { through } = await aProxy('', 2)
    await expect(through.send({ url: 'http://web.invalid' })).rejects.toThrow(
      'the proxy did not connect to web.invalid:80: Socks5 proxy rejected connection - NotAllowed',
    )
  })

  test('is not asked for a name that SOCKS5 cannot carry', async () => {
    const { said, through } = await aProxy('')
    await expect(through.send({ url: `http://${'a.'.repeat(130)}invalid` })).rejects.toThrow(
      'allows 255 bytes',
    )
    expect(said).toEqual([])
  })

  test('that is silent keeps no connection after a cancelled request', async () => {
    const stop = new AbortController()
    const { promise: closed, resolve } = Promise.withResolvers()
    const silent = createServer((socket) => socket.on('close', resolve).on('data', () => stop.abort()))
    const environment = { HTTP_PROXY: `socks5://${(await listening(silent)).address}` }
    const sent = new HttpClient({ environment }).send({ url: 'http://web.invalid', signal: stop.signal })
    await expect(sent).rejects.toMatchObject({ code: 'ABORT_ERR' })
    await closed
  })

  test('that answers after a request was cancelled is asked nothing more', async () => {
    const stop = new AbortController()
    const { promise: next, resolve } = Promise.withResolvers<string>()
    const late = createServer((socket) => {
      socket.on('error', () => {}).on('close', () => resolve('closed'))
      socket.once('data', () => {
        stop.abort()
        socket.on('data', () => resolve('asked again')).write(Buffer.from([5, 0]))
      })
    })
    const environment = { HTTP_PROXY: `socks5://${(await listening(late)).address}` }
    const sent = new HttpClient({ environment }).send({ url: 'http://web.invalid', signal: stop.signal })
    await expect(sent).rejects.toMatchObject({ code: 'ABORT_ERR' })
    expect(await next).toBe('closed')
  })
})

test('as fetch, it sends forms, returns a Response, and keeps its limits', async () => {
  const to = await aServer((response) => response.writeHead(201, { 'X-Own': '1' }).end('{"a":1}'))
  const { url } = await redirecting(307, to.url)
  const fetch = fetchWith({ environment: {} })
  const response = await fetch(url, { method: 'POST', body: new URLSearchParams({ a: 'b c' }) })
  expect([response.status, response.headers.get('x-own'), await response.json()]).toEqual([
    201,
    '1',
    { a: 1 },
  ])
  const headers = { 'content-type': expect.stringContaining('x-www-form-urlencoded') }
  expect(to.heard).toMatchObject([{ line: 'POST /', body: 'a=b+c', headers }])
  expect((await fetch(url, { redirect: 'manual' })).status).toBe(307)
  await expect(fetchWith({ environment: {}, bodyBytesMax: 1 })(to.url)).rejects.toThrow('more than 1 bytes')
})
