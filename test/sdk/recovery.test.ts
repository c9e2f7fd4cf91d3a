/** How the SDK treats refusals that pass, addresses in containers, proxies and names with dots. */
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import {
  credentials,
  makeGenericClientConstructor,
  Server,
  ServerCredentials,
  type sendUnaryData,
} from '@grpc/grpc-js'
import { expect, onTestFinished, test, vi } from 'vitest'
import { consulChannel } from '../../sdk/src/grpc/index.ts'
import { serviceFetch } from '../../sdk/src/http/index.ts'
import { Client, type ClientSettings } from '../../sdk/src/index.ts'
import { ownAddress } from '../../sdk/src/registration/address.ts'
import { shortageText } from '../../src/system/files/descriptors.ts'
import { eventually } from '../support/eventually.ts'
import { shop, type ShopClient } from './shop.ts'

const host = '127.0.0.1'
const indexed = { 'X-Consul-Index': '5' }

async function serve(listener: RequestListener): Promise<number> {
  const server = createServer(listener).listen(0, host)
  await once(server, 'listening')
  onTestFinished(() => {
    server.closeAllConnections()
    server.close()
  })
  return (server.address() as AddressInfo).port
}

async function clientOf(agent: RequestListener, settings: ClientSettings = {}): Promise<Client> {
  return new Client({ address: `${host}:${await serve(agent)}`, onProblem: () => {}, ...settings })
}

test.each([
  [500, 'raft.cannot-write', 'the write was not applied: disk full', 2],
  [503, 'access.unresolved', 'the permissions of the token are unknown', 2],
  [503, undefined, shortageText(1_024), 2],
  [503, undefined, 'a proxy gave up', 1],
  [507, 'limits.state-quota', 'state quota exceeded', 1],
])(
  'a write is repeated only if it changed nothing and may succeed: %i %s %s',
  async (status, code, text, count) => {
    let requests = 0
    const client = await clientOf((_, response) => {
      if (++requests > 1) response.end('{}')
      else response.writeHead(status, code ? { 'X-Proconsul-Error': code } : {}).end(text)
    })
    await client.session.create().catch(() => {})
    expect(requests).toBe(count)
  },
)

const readHealth = (client: Client): Promise<unknown> => client.agent.serviceHealth('web')

test.each([
  [403, 'access.unresolved', (client: Client) => ownAddress(client), host],
  [503, 'access.unresolved', readHealth, { Member: { Addr: host } }],
  [429, 'api.busy', readHealth, { Member: { Addr: host } }],
])(
  'a transient error is not taken for a result with its status: %i %s',
  async (status, code, read, result) => {
    let requests = 0
    const client = await clientOf((_, response) => {
      if (++requests > 1) response.end(JSON.stringify({ Member: { Addr: host } }))
      else response.writeHead(status, { 'X-Proconsul-Error': code }).end('try again')
    })
    expect(await read(client)).toEqual(result)
  },
)

/** Grants every lock, unless `intercept` answers. */
function lockingAgent(intercept: (...args: Parameters<RequestListener>) => unknown): RequestListener {
  let holder = ''
  return (request, response) => {
    const { method, url = '' } = request
    if (intercept(request, response) || url.includes('index=')) return
    if (url.includes('acquire=')) holder = '"Session":"s",'
    const pair = `[{"Key":"jobs","Flags":${0x2ddccbc058a50c18n},${holder}"Value":null,"ModifyIndex":5}]`
    response
      .writeHead(200, indexed)
      .end(url.includes('/create') ? '{"ID":"s"}' : method === 'PUT' ? 'true' : pair)
  }
}

test('a lock waits until the node of a new agent is in the catalog and healthy', async () => {
  const refusals = ['apply failed: Missing node registration', "Check 'serfHealth' is in critical state"]
  const client = await clientOf(
    lockingAgent((_, response) => refusals.length > 0 && response.writeHead(500).end(refusals.shift())),
  )
  await (await client.lock('jobs')).release()
  expect(refusals).toEqual([])
})

test('others are kept out for as long as a holder without a connection relies on its lock', async () => {
  const created = Promise.withResolvers<string>()
  const client = await clientOf(
    lockingAgent((request) => void request.once('data', (body) => created.resolve(String(body)))),
  )
  const lock = client.lock('jobs', { ttlMs: 40_000 })
  expect(JSON.parse(await created.promise)).toMatchObject({ TTL: '40s', LockDelay: '40s' })
  await (await lock).release()
})

test('a holder notices that its lock was deleted, also after its token was replaced', async () => {
  let isDeleted = false
  const client = await clientOf(
    lockingAgent(({ method, url = '' }, response) => {
      if (isDeleted && method === 'GET') return response.writeHead(404, indexed).end()
      isDeleted ||= url.includes('index=')
      return url.includes('index=') && response.writeHead(403).end('ACL not found')
    }),
  )
  const lock = await client.lock('jobs')
  await eventually('it is lost', () => lock.signal.aborted)
  await lock.release()
})

test('a service is registered again with the token that replaces its first one', async () => {
  const used: unknown[] = []
  let token = 'old'
  const client = await clientOf(
    ({ url = '', headers }, response) => {
      if (url.includes('/register')) used.push(headers['x-consul-token'])
      token = 'new'
      if (!url.includes('hash=')) response.writeHead(200, { 'X-Consul-ContentHash': 'h' }).end('{}')
    },
    { token: () => token },
  )
  const registration = await client.register({ name: 'cart', address: host, port: 80 })
  await eventually('it is registered again', () => used.length > 1)
  await registration.close()
  expect(used).toEqual(['old', 'new'])
})

test('a stream that breaks once, as with every new leader, causes no warning', async () => {
  const problems: Error[] = []
  let id = 0
  const client = await clientOf(
    (_, response) => {
      const put = `event: put\ndata: {"Key":"a","ModifyIndex":${++id}}\nid: ${id}\n\n`
      response.write(put, () => response.destroy())
    },
    { onProblem: (error) => problems.push(error) },
  )
  for await (const { cursor } of client.watchKeys('')) if (cursor === 3) break
  expect(problems).toEqual([])
})

/** A client whose connection leads to another container. */
function inContainer(status: number, node: string, localAddress = '192.0.2.7') {
  const problems: Error[] = []
  const client = new Client({ onProblem: (error) => problems.push(error) })
  const body = Buffer.from(JSON.stringify({ Member: { Addr: node } }))
  const reply = { status, headers: {}, body, localAddress, remoteAddress: '192.0.2.1' }
  vi.spyOn(client.http, 'request').mockResolvedValue(reply)
  return { client, problems }
}

test.each([
  ['may not be read', 403, ''],
  ['has a loopback address', 200, '127.0.0.1'],
])("in a container, a service gets its own address if the agent's node %s", async (_, status, node) => {
  const { client, problems } = inContainer(status, node)
  expect(await ownAddress(client, '::')).toBe('192.0.2.7')
  expect(problems).toEqual([])
  await ownAddress(client, host)
  expect(problems[0]?.message).toContain('listens on 127.0.0.1 only')
})

test('a service that listens on IPv4 is not registered with an IPv6 address', async () => {
  await expect(ownAddress(inContainer(403, '', '2001:db8::7').client, '0.0.0.0')).rejects.toThrow('IPv4 only')
})

/** Knows services with one instance each. */
function catalog(
  services: Record<string, { port: number; tags?: string[]; status?: string }>,
): RequestListener {
  return ({ url = '' }, response) => {
    if (url.includes('index=')) return
    const found = services[/service\/([^?]*)/.exec(url)?.[1] ?? '']
    const entry = found && {
      Node: { Node: 'a', Address: host },
      Service: { ID: 'x', Port: found.port, Tags: found.tags },
      Checks: [{ Status: found.status ?? 'passing' }],
    }
    response.writeHead(200, indexed).end(JSON.stringify(entry ? [entry] : []))
  }
}

test('names with dots mean the same service as in DNS', async () => {
  const port = await serve((_, response) => void response.end('hello'))
  const services = {
    'srv.trade.csharp': { port, tags: ['V1.2'] },
    cart: { port, tags: ['v1'], status: 'critical' },
    'v1.cart': { port },
  }
  const fetch = serviceFetch(await clientOf(catalog(services)))
  const ask = async (name: string): Promise<string> => (await fetch(`http://${name}.service.consul/`)).text()
  expect(await ask('srv.trade.csharp')).toBe('hello')
  expect(await ask('v1.2.srv.trade.csharp')).toBe('hello')
  await expect(ask('v2.srv.trade.csharp')).rejects.toThrow('has no healthy instance')
  await expect(ask('v1.cart')).rejects.toThrow('has no healthy instance')
})

test('serviceFetch states the length of a body, unless it is a stream', async () => {
  const port = await serve(({ url, headers }, response) => {
    if (url === '/moved') response.writeHead(307, { Location: '/' })
    response.end(headers['content-length'] ?? headers['transfer-encoding'])
  })
  const fetch = serviceFetch(await clientOf(catalog({ cart: { port } })))
  const lengthOf = async (...args: Parameters<typeof fetch>): Promise<string> => (await fetch(...args)).text()
  const url = 'http://cart.service.consul/'
  const post = { method: 'POST', body: 'abc' }
  expect(await lengthOf(url, post)).toBe('3')
  expect(await lengthOf(`${url}moved`, post)).toBe('3')
  expect(await lengthOf(new Request(url, post))).toBe('3')
  const streamed = { ...post, body: new Blob(['abc']).stream(), duplex: 'half' } as const
  expect(await lengthOf(new Request(url, streamed))).toBe('chunked')
})

test('closing a client ends its streams of changes', async () => {
  const client = await clientOf((_, response) => void response.write('event: ready\n\n'))
  const changes = client.changes.keys('a')
  await changes.next()
  const next = changes.next()
  client.close()
  await expect(next).rejects.toThrow('the stream was interrupted')
})

test('a gRPC channel ignores the proxy of the environment', async () => {
  vi.stubEnv('grpc_proxy', `http://${host}:${await serve(() => {})}`)
  const server = new Server()
  server.addService(shop, { who: (_: unknown, reply: sendUnaryData<unknown>) => reply(null, { by: 'cart' }) })
  const port = await new Promise<number>((resolve) => {
    server.bindAsync(`${host}:0`, ServerCredentials.createInsecure(), (_, bound) => resolve(bound))
  })
  const options = consulChannel({ client: await clientOf(catalog({ cart: { port } })) })
  const Shop = makeGenericClientConstructor(shop, 'Shop')
  const calls = new Shop('consul:///cart', credentials.createInsecure(), options) as unknown as ShopClient
  onTestFinished(() => {
    vi.unstubAllEnvs()
    calls.close()
    server.forceShutdown()
  })
  const answer = await new Promise((resolve) => {
    calls.who({ item: 'apple' }, { deadline: Date.now() + 60_000 }, (error, reply) => resolve(error ?? reply))
  })
  expect(answer).toEqual({ by: 'cart' })
})

test('indented metrics are read, also after a connection broke in the middle of them', async () => {
  const metrics = { Timestamp: 'now', Gauges: [{ Name: 'a', Value: 1, Labels: {} }] }
  const text = `${JSON.stringify(metrics, undefined, 4)}\n`
  let requests = 0
  const client = await clientOf(
    (_, response) => void response.end(++requests === 1 ? text.slice(0, 30) : text),
  )
  const stream = client.agent.metricsStream()
  expect((await stream.next()).value).toEqual(metrics)
  await stream.return()
})

test('the log continues after answers that say nothing about the token, and ends at a denial', async () => {
  const answers = [
    [200, {}, 'one\n'],
    [503, { 'X-Proconsul-Error': 'access.unresolved' }, 'unknown'],
    [403, { 'X-Proconsul-Error': 'access.unknown-token', 'X-Consul-Knownleader': 'false' }, 'ACL not found'],
    [200, {}, 'two\n'],
    [403, { 'X-Proconsul-Error': 'access.unknown-token' }, 'ACL not found'],
  ] as const
  let asked = 0
  const client = await clientOf((_, response) => {
    const [status, headers, body] = answers[asked++] ?? [404, {}, '']
    response.writeHead(status, headers).end(body)
  })
  const lines = client.agent.monitor()[Symbol.asyncIterator]()
  expect([(await lines.next()).value, (await lines.next()).value]).toEqual(['one', 'two'])
  await expect(lines.next()).rejects.toMatchObject({ status: 403 })
})
