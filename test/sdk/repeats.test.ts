/** `serviceFetch` repeats a POST only if it was not sent, and treats redirects as `fetch` does. */
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { serviceFetch } from '../../sdk/src/http/index.ts'
import { Client } from '../../sdk/src/index.ts'
import { isUnsent } from '../../sdk/src/transport/errors.ts'

const host = '127.0.72.9'
const url = 'http://orders.service.consul/'

async function serve(listener: RequestListener): Promise<number> {
  const server = createServer(listener).listen(0, host)
  await once(server, 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return (server.address() as AddressInfo).port
}

async function fetchFor(...ports: number[]): Promise<typeof fetch> {
  const entries = ports.map((Port) => ({
    Node: { Node: 'a', Address: host },
    Service: { ID: String(Port), Port },
    Checks: [],
  }))
  const agent = await serve((request, response) => {
    if (!request.url?.includes('index='))
      response.writeHead(200, { 'X-Consul-Index': '5' }).end(JSON.stringify(entries))
  })
  return serviceFetch(new Client({ address: `${host}:${agent}`, zone: 'a', onProblem: () => {} }))
}

test.each([{}, { mode: 'no-cors' } as const])(
  'a POST with %j whose redirect fails is executed once',
  async (options) => {
    const closed = createServer().listen(0, host)
    await once(closed, 'listening')
    const location = `http://${host}:${(closed.address() as AddressInfo).port}/`
    let orders = 0
    const order: RequestListener = (_, response) =>
      void response.writeHead(303, { location }).end(String(++orders))
    const send = await fetchFor(await serve(order), await serve(order))
    closed.close()
    await expect(send(url, { method: 'POST', body: 'a book', ...options })).rejects.toMatchObject({
      cause: { code: 'ECONNREFUSED' },
    })
    expect(orders).toBe(1)
  },
)

test.each([201, 301, 302, 303, 307, 308])('status %i has the same effect as with fetch', async (status) => {
  const echo: RequestListener = (request, response) => {
    const { method, headers } = request
    if (request.url === '/') response.writeHead(status, { location: headers['to'] as string })
    void text(request).then((body) =>
      response.end([method, body, headers.authorization, headers['content-type']].join()),
    )
  }
  const [port, other] = [await serve(echo), await serve(echo)]
  const send = await fetchFor(port)
  const seen = async (response: Response) => [
    response.status,
    response.url,
    response.redirected,
    await response.text(),
  ]
  for (const to of ['/next', `http://${host}:${other}/next`]) {
    for (const method of ['POST', 'PATCH']) {
      const init = { method, body: 'a book', headers: { to, authorization: 'secret' } }
      expect(await seen(await send(url, init))).toEqual(
        await seen(await fetch(`http://${host}:${port}/`, init)),
      )
    }
  }
})

test.each([
  [{ code: 'UND_ERR_CONNECT_TIMEOUT' }, true],
  [{ code: 'ETIMEDOUT', syscall: 'connect' }, true],
  [{ code: 'ETIMEDOUT', syscall: 'read' }, false],
  [{ code: 'UND_ERR_HEADERS_TIMEOUT' }, false],
])('%j proves that nothing was sent: %s', (error, expected) => expect(isUnsent(error)).toBe(expected))
