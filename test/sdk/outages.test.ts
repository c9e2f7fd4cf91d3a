/** What programs experience while agents or instances are away, or do not answer. */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type RequestListener } from 'node:http'
import { createServer as createTcpServer, type AddressInfo, type Socket } from 'node:net'
import { createServer as createTlsServer } from 'node:tls'
import { get } from 'node:https'
import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, onTestFinished, test, vi } from 'vitest'
import { linesIn } from '../../sdk/src/api/streams.ts'
import proconsul, { type FastifyLike } from '../../sdk/src/fastify.ts'
import { secureServiceAgent, serviceFetch, startAndRegister } from '../../sdk/src/http/index.ts'
import { Client, ConnectionError } from '../../sdk/src/index.ts'
import { TestAuthority } from '../rpc/secured.ts'

const host = '127.0.0.1'

async function clientOf(agent: RequestListener): Promise<Client> {
  const server = createServer(agent).listen(0, host)
  await once(server, 'listening')
  onTestFinished(() => {
    server.closeAllConnections()
    server.close()
  })
  const address = `${host}:${(server.address() as AddressInfo).port}`
  return new Client({ address, retryMs: 0, onProblem: () => {} })
}

test('a process keeps waiting for a lock while its agent restarts', async () => {
  const lockFlags = 0x2ddccbc058a50c18n
  let [sessions, failures, holder] = [0, 0, 'other']
  const client = await clientOf(({ method, url = '', socket }, response) => {
    const creates = url.startsWith('/v1/session/create')
    if (failures < 3 && (url.includes('index=') || (creates && sessions === 1))) {
      failures += 1
      if (failures === 3) holder = ''
      return void socket.destroy()
    }
    const reply = (json: string): void => void response.writeHead(200, { 'X-Consul-Index': '5' }).end(json)
    if (creates) return reply(`{"ID":"s${(sessions += 1)}"}`)
    if (url.includes('acquire=')) holder = `s${sessions}`
    if (method === 'PUT') return reply('true')
    const session = holder && `"Session":"${holder}",`
    reply(`[{"Key":"jobs","Flags":${lockFlags},${session}"Value":null,"ModifyIndex":5}]`)
  })
  const lock = await client.lock('jobs')
  expect(failures).toBe(3)
  await lock.release()
})

test('a stream that never begins is broken', async () => {
  const client = await clientOf(() => {})
  const first = linesIn(
    client.http,
    { method: 'GET', path: '/v1/watch/services', query: {} },
    { silenceMs: 50 },
  ).next()
  await expect(first).rejects.toBeInstanceOf(ConnectionError)
})

test('a server that could not be registered is closed, so that the program can try again', async () => {
  const other = createTcpServer().listen(0, host)
  await once(other, 'listening')
  const { port } = other.address() as AddressInfo
  await new Promise((resolve) => other.close(resolve))
  const client = await clientOf(({ socket }) => void socket.destroy())
  const start = () =>
    startAndRegister((_, response) => void response.end(), { name: 'cart', host, port, client })
  await expect(start()).rejects.toBeInstanceOf(ConnectionError)
  await expect(start()).rejects.toBeInstanceOf(ConnectionError)
})

test('an instance that does not answer is left for another one', async () => {
  const { certificate: cert, key } = new TestAuthority('ca').settingsFor('cart.service.consul')
  const silent = createTcpServer().listen(0, host)
  const good = createTlsServer({ cert, key }, (socket) => {
    socket.end('HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n')
  }).listen(0, host)
  await Promise.all([once(silent, 'listening'), once(good, 'listening')])
  const instances = [silent, good].map((server, index) => ({
    Node: { Node: 'a', Address: host },
    Service: {
      ID: `cart-${index}`,
      Service: 'cart',
      Port: (server.address() as AddressInfo).port,
      Weights: { Passing: index === 0 ? 100 : 1, Warning: 1 },
    },
    Checks: [],
  }))
  const client = await clientOf(({ url = '' }, response) => {
    if (url.includes('index=')) return
    response
      .writeHead(200, { 'X-Consul-Index': '5' })
      .end(url.includes('/health/') ? JSON.stringify(instances) : '{}')
  })
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const agent = secureServiceAgent({ client, rejectUnauthorized: false })
  onTestFinished(() => {
    vi.useRealTimers()
    agent.destroy()
    silent.close()
    good.close()
  })
  const answer = once(get('https://cart.service.consul/', { agent }), 'response')
  const [socket] = (await once(silent, 'connection')) as [Socket]
  vi.advanceTimersByTime(10_000)
  const [{ statusCode }] = (await answer) as [IncomingMessage]
  expect(statusCode).toBe(200)
  socket.destroy()
})

/** Answers once, then with this error. */
const failing =
  (status: number, text: string): RequestListener =>
  ({ url = '' }, response) => {
    if (!url.includes('/health/')) return void response.end('{}')
    if (url.includes('index=')) return void response.writeHead(status).end(text)
    const instance = { Node: { Node: 'a', Address: host }, Service: { ID: 'x', Port: 80 }, Checks: [] }
    response.writeHead(200, { 'X-Consul-Index': '5' }).end(JSON.stringify([instance]))
  }

test('known instances stay in use when the token has expired', async () => {
  const pool = (await clientOf(failing(403, 'ACL not found'))).pool('cart')
  onTestFinished(() => pool.close())
  await new Promise<void>((resolve) => {
    pool.onChange(() => pool.failure !== undefined && resolve())
  })
  expect((await pool.next())?.host).toBe(`${host}:80`)
  pool.close()
  await expect(pool.next()).rejects.toThrow()
})

test.each([
  [500, {}],
  [403, { 'X-Proconsul-Error': 'access.unknown-token', 'X-Consul-Knownleader': 'false' }],
])('a watch continues after an error of the servers, with status %i', async (status, headers) => {
  const seen: string[] = []
  const client = await clientOf((request, response) => {
    seen.push(request.url ?? '')
    if (seen.length === 2)
      return void response.writeHead(status, headers).end('rpc error making call: i/o deadline reached')
    response.writeHead(200, { 'X-Consul-Index': String(seen.length) }).end(`["${seen.length}"]`)
  })
  const watch = client.status.peers()[Symbol.asyncIterator]()
  expect((await watch.next()).value).toEqual(['1'])
  expect((await watch.next()).value).toEqual(['3'])
})

test('a host that becomes unreachable during a request may have received it', () => {
  const lost = (syscall: string): ConnectionError =>
    new ConnectionError('a:8500', Object.assign(new Error(syscall), { code: 'EHOSTUNREACH', syscall }))
  expect(lost('connect').isUnsent).toBe(true)
  expect(lost('read').isUnsent).toBe(false)
})

test('a service that leaves stays out of use, also if its agent just lost its data', async () => {
  const requests: string[] = []
  const asked = Promise.withResolvers<void>()
  const left = Promise.withResolvers<void>()
  const client = await clientOf(async ({ method, url = '' }, response) => {
    requests.push(`${method} ${url}`)
    const isAgain = requests.filter((one) => one.includes('/register')).length > 1
    if (url.startsWith('/v1/agent/service/cart')) return void response.writeHead(404).end()
    if (url === '/v1/agent/checks' && isAgain) {
      asked.resolve()
      await left.promise
      const check = { Notes: 'the service is shutting down' }
      return void response.end(JSON.stringify({ '_service_maintenance:cart': check }))
    }
    if (url.includes('enable=true')) left.resolve()
    response.end('{}')
  })
  const registration = await client.register({
    id: 'cart',
    name: 'cart',
    address: host,
    port: 80,
    drainMs: 0,
  })
  await asked.promise
  await registration.retire()
  await registration.close()
  expect(requests.filter((one) => one.includes('enable=false'))).toEqual([])
})

test('a request to a service fails if no agent knows its instances in time', async () => {
  const { http } = await clientOf(({ socket }) => void socket.destroy())
  const client = new Client({ ...http.settings, timeoutMs: 50 })
  const fetching = serviceFetch(client)('http://cart.service.consul/')
  await expect(fetching).rejects.toThrow('no agent returned the instances of service cart within 50 ms')
})

test('with Fastify, a program that starts before its agent is registered later', async () => {
  const requests: string[] = []
  const registered = Promise.withResolvers<void>()
  const client = await clientOf(({ method, url = '', socket }, response) => {
    requests.push(`${method} ${url}`)
    if (requests.length < 4) return void socket.destroy()
    if (url.startsWith('/v1/agent/service/cart')) registered.resolve()
    else response.end('{}')
  })
  const hooks = new Map<string, () => Promise<void>>()
  const app: FastifyLike = {
    server: createServer().listen(0, host),
    addHook: (name, run) => hooks.set(name, run),
    close: async () => {},
  }
  proconsul(app, { client, name: 'cart', id: 'cart', address: host, drainMs: 0, signals: false }, () => {})
  await hooks.get('onListen')?.()
  await registered.promise
  await hooks.get('preClose')?.()
  await hooks.get('onClose')?.()
  app.server.close()
  expect(requests.at(-1)).toBe('PUT /v1/agent/service/deregister/cart')
})

test('a streamed body reaches an instance that takes it, and does not stay in memory', async () => {
  setFlagsFromString('--expose-gc')
  const collectGarbage = runInNewContext('gc') as () => void
  const arrived = Promise.withResolvers<number>()
  const finish = Promise.withResolvers<void>()
  const refusing = createTcpServer().listen(0, host)
  const taking = createServer(async (request, response) => {
    let bytes = 0
    for await (const chunk of request) bytes += (chunk as Buffer).length
    arrived.resolve(bytes)
    await finish.promise
    response.end('done')
  }).listen(0, host)
  await Promise.all([once(refusing, 'listening'), once(taking, 'listening')])
  onTestFinished(() => void taking.close())
  const instances = [refusing, taking].map((server, index) => ({
    Node: { Node: 'a', Address: host },
    Service: {
      ID: `cart-${index}`,
      Port: (server.address() as AddressInfo).port,
      Weights: { Passing: index === 0 ? 100 : 1, Warning: 1 },
    },
    Checks: [],
  }))
  await new Promise((resolve) => refusing.close(resolve))
  const client = await clientOf(({ url = '' }, response) => {
    if (url.includes('index=')) return
    const body = url.includes('/health/') ? instances : {}
    response.writeHead(200, { 'X-Consul-Index': '5' }).end(JSON.stringify(body))
  })
  const chunks: WeakRef<Uint8Array>[] = []
  const body = new ReadableStream({
    pull(controller) {
      if (chunks.length === 200) return controller.close()
      const chunk = new Uint8Array(10_000)
      chunks.push(new WeakRef(chunk))
      controller.enqueue(chunk)
    },
  })
  const options = { method: 'POST', body, duplex: 'half' } as RequestInit
  const answer = serviceFetch(client)('http://cart.service.consul/', options)
  expect(await arrived.promise).toBe(2_000_000)
  await setImmediate()
  collectGarbage()
  expect(chunks.filter((chunk) => chunk.deref()).length).toBeLessThan(50)
  finish.resolve()
  expect(await (await answer).text()).toBe('done')
})

test('a watch does not take the 404 of a proxy for deleted keys', async () => {
  let requests = 0
  const client = await clientOf((_, response) => {
    if (++requests === 2) return void response.writeHead(404).end('no backend')
    const body = `[{"Key":"a","Value":null,"ModifyIndex":${requests}}]`
    response.writeHead(200, { 'X-Consul-Index': String(requests) }).end(body)
  })
  const counts: number[] = []
  for await (const keys of client.kv.list('')) if (counts.push(keys.length) === 2) break
  expect(counts).toEqual([1, 1])
})
