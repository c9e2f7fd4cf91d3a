import { Readable } from 'node:stream'
import { describe, expect, test } from 'vitest'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { failure } from '../../../src/base/failure.ts'
import { UnconfirmedError } from '../../../src/base/unconfirmed-error.ts'
import { apiRequest, type ApiHandler } from '../../../src/ports/request.ts'
import { tokens } from '../../support/access-control.ts'
import { nodesIn, TestHost, TestServer, wallStartMs, type Answered, type HostSettings } from './world.ts'

const web = '/v1/health/service/web'

/** Has read `web`, and lets it join the main stream. */
async function hostWithWeb(settings: HostSettings = {}, secret = ''): Promise<TestHost> {
  const host = new TestHost(settings)
  host.reached.register('web')
  expect(nodesIn(await host.get(`${web}?stale`, secret))).toEqual(['n1'])
  await host.pass(5_000)
  return host
}

async function cutOff(host: TestHost, ms: number): Promise<TestServer> {
  const server = host.reached
  host.connect(undefined)
  await host.pass(ms)
  return server
}

/** Starts a blocking query with the index of the current answer. */
async function watch(host: TestHost, target: string, secret = ''): Promise<{ reply?: Answered }> {
  const index = (await host.get(target, secret)).headers['X-Consul-Index']
  const watcher: { reply?: Answered } = {}
  const headers = secret === '' ? {} : { 'x-consul-token': secret }
  void host
    .send(`GET ${target}&index=${index}&wait=60s`, { headers })
    .then((reply) => (watcher.reply = reply))
  await host.pass()
  return watcher
}

describe('with servers', () => {
  test('default and consistent reads go to a server, and leave nothing in the cache', async () => {
    const host = new TestHost()
    for (const query of ['', 'consistent', 'tag=stale', 'cached&consistent'])
      await host.get(`${web}?${query}`)
    expect([host.forwarded.length, host.cache.size]).toEqual([4, 0])
  })

  test('discovery_max_stale sends reads of the catalog to the cache, but not keys or ?leader', async () => {
    const host = new TestHost({ discoveryMaxStaleMs: 5_000 })
    host.reached.register('web')
    for (const target of [web, `${web}?leader`, '/v1/kv/a', '/v1/kv/a']) await host.get(target)
    expect(host.forwarded).toEqual([`${web}?leader`, '/v1/kv/a?', '/v1/kv/a?'])
    await cutOff(host, 3_000)
    expect((await host.get(web)).status).toBe(200)
    await host.pass(3_000)
    expect((await host.get(web)).status).toBe(500)
  })

  test('?cached is a miss once, and then a hit of age 0', async () => {
    const host = new TestHost()
    host.reached.register('web')
    const miss = await host.get(`${web}?cached`)
    await host.pass(20_500)
    const hit = await host.get(`${web}?cached`)
    expect([miss, hit].map(({ headers }) => [headers['X-Cache'], headers['Age']])).toEqual([
      ['MISS', undefined],
      ['HIT', '0'],
    ])
  })

  test('?cached repeats the result of a prepared query for a second, whatever max-age allows', async () => {
    const host = await hostWithWeb()
    await host.send('POST /v1/query', { body: { Name: 'shop', Service: { Service: 'web' } } })
    const seen: unknown[] = []
    for (const [afterMs, control] of [
      [0, ''],
      [500, ''],
      [2_000, 'max-age=5'],
      [0, ''],
      [0, 'must-revalidate'],
    ] as const) {
      await host.pass(afterMs)
      const { headers } = await host.get('/v1/query/shop/execute?cached', '', { 'cache-control': control })
      seen.push(headers['Age'] ?? headers['X-Cache'])
    }
    expect([seen, host.forwarded.length]).toEqual([['MISS', '0', 'MISS', '0', 'MISS'], 1 + 3])
  })

  test('one change reaches 200 watchers as one row', async () => {
    const host = await hostWithWeb()
    for (let node = 2; node < 50; node++) host.reached.register('web', `n${node}`)
    await host.pass()
    const watchers = await Promise.all(Array.from({ length: 200 }, () => watch(host, `${web}?stale&passing`)))
    host.received = ''
    host.reached.register('web', 'n7', 'critical')
    await host.pass()
    expect(new Set(watchers.map(({ reply }) => reply && nodesIn(reply).length))).toEqual(new Set([48]))
    expect([host.received.match(/"row"/g)?.length, host.forwarded]).toEqual([1, []])
  })

  test('a read after a registration through this agent shows it', async () => {
    const host = await hostWithWeb()
    const body = { Node: 'n2', Address: '10.0.0.2', Service: { Service: 'web' } }
    await host.send('PUT /v1/catalog/register', { body })
    expect(nodesIn(await host.send(`GET ${web}?stale`))).toEqual(['n1', 'n2'])
    await host.pass()
    host.forwarded.length = 0
    expect([nodesIn(await host.get(`${web}?stale`)), host.forwarded]).toEqual([['n1', 'n2'], []])
  })
})

describe('without servers', () => {
  test('headers tell the age, and callers limit it', async () => {
    const host = await hostWithWeb()
    await cutOff(host, 60_000)
    const { headers } = await host.get(`${web}?cached`)
    expect(headers).toMatchObject({ 'X-Cache': 'HIT', Age: '60', 'X-Consul-Knownleader': 'false' })
    expect(Math.floor(Number(headers['X-Consul-Lastcontact']) / 1_000)).toBe(60)
    const cases = [
      ['max_stale=2m', undefined, 200],
      ['max_stale=30s', undefined, 500],
      ['cached', 'max-age=120', 200],
      ['cached', 'max-age=30', 500],
      ['cached', 'must-revalidate', 500],
      ['cached', 'max-age=30, stale-if-error=120', 200],
      ['cached', 'must-revalidate, stale-if-error=120', 200],
      ['cached', 'max-age=30, stale-if-error=45', 500],
    ] as const
    for (const [query, control, expected] of cases) {
      const { status } = await host.get(`${web}?${query}`, '', control ? { 'cache-control': control } : {})
      expect([query, control, status]).toEqual([query, control, expected])
    }
  })

  test('an unknown name is an error, and a name that is known to be missing is empty', async () => {
    const host = await hostWithWeb()
    for (const _ of [1, 2]) await host.get('/v1/health/service/gone?stale').then(() => host.pass(5_000))
    await cutOff(host, 1_000)
    expect((await host.get('/v1/health/service/other?stale')).status).toBe(500)
    expect(nodesIn(await host.get('/v1/health/service/gone?stale'))).toEqual([])
  })

  test('nothing expires', async () => {
    const host = await hostWithWeb()
    await cutOff(host, 1_000)
    host.clock.advance(3_600_000)
    expect(nodesIn(await host.get(`${web}?stale`))).toEqual(['n1'])
  })

  test('a blocking query waits as usual, and gets the change when servers return', async () => {
    const host = await hostWithWeb()
    const watcher = await watch(host, `${web}?stale`)
    const server = await cutOff(host, 30_000)
    expect(watcher.reply).toBeUndefined()
    server.register('web', 'n2')
    host.connect(server)
    await host.pass(5_100)
    expect(watcher.reply && nodesIn(watcher.reply)).toEqual(['n1', 'n2'])
  })

  test('reads that the cache cannot compute get their last answer, with its age', async () => {
    const host = await hostWithWeb()
    await host.send('POST /v1/query', { body: { Name: 'shop', Service: { Service: 'web' } } })
    const targets = [
      '/v1/query/shop/execute?cached',
      `${web}?near=n1&stale`,
      '/v1/catalog/datacenters?cached',
    ]
    const before = await Promise.all(targets.map((target) => host.get(target)))
    await host.get('/v1/query/shop/execute?stale')
    await cutOff(host, 9_500)
    const after = await Promise.all(targets.map((target) => host.get(target)))
    expect(after.map(({ status, text }) => [status, text])).toEqual(before.map(({ text }) => [200, text]))
    expect(after[0]?.headers).toMatchObject({ Age: '9', 'X-Consul-Knownleader': 'false' })
    for (const other of ['/v1/query/shop/execute?stale', '/v1/query/shop/execute?cached&limit=1']) {
      expect((await host.get(other)).status).toBe(500)
    }
    const watcher = await watch(host, `${web}?near=n1&stale`)
    await host.pass(50_000)
    expect(watcher.reply).toBeUndefined()
    await host.pass(11_000)
    expect(watcher.reply?.text).toBe(before[1]?.text)
  })

  test('the last answer of another datacenter outlasts a minute in which a server does not know it', async () => {
    const host = await hostWithWeb()
    const { api } = host.reached
    const joined: typeof api = (request) => api(request.path === web ? apiRequest('GET', web) : request)
    const target = `${web}?cached&dc=dc2`
    Object.assign(host.reached, { api: joined })
    expect(nodesIn(await host.get(target))).toEqual(['n1'])
    await host.pass(2_000)
    Object.assign(host.reached, { api })
    for (const ms of [0, 55_000]) {
      await host.pass(ms)
      const reply = await host.get(target)
      expect([nodesIn(reply), reply.headers['X-Consul-Knownleader']]).toEqual([['n1'], 'false'])
    }
    const limited = await host.get(target, '', { 'cache-control': 'max-age=10' })
    await host.pass(6_000)
    expect([limited.text, (await host.get(target)).text]).toEqual(Array(2).fill('No path to datacenter'))
  })
})

describe('keys', () => {
  async function hostWithKey(): Promise<TestHost> {
    const host = new TestHost()
    host.reached.setKey('primary', 'a')
    for (const _ of [1, 2, 3]) expect((await host.get('/v1/kv/primary?stale&raw')).text).toBe('a')
    expect(host.forwarded.splice(0)).toHaveLength(1)
    return host
  }

  test('?stale never misses a write that went through this agent', async () => {
    const host = await hostWithKey()
    await host.send('PUT /v1/kv/primary', { body: 'b' })
    expect((await host.send('GET /v1/kv/primary?stale&raw')).text).toBe('b')
    await host.pass()
    await host.get('/v1/kv/primary?stale&raw')
    expect(host.forwarded).toEqual(['/v1/kv/primary?', '/v1/kv/primary?stale&raw'])
  })

  test('without servers, ?stale fails, also while it waits, and ?cached answers', async () => {
    const host = await hostWithKey()
    const watchers = [await watch(host, '/v1/kv/primary?stale'), await watch(host, '/v1/kv/primary?cached')]
    await cutOff(host, 100)
    expect(watchers.map(({ reply }) => reply?.status)).toEqual([500, undefined])
    expect((await host.get('/v1/kv/primary?stale')).status).toBe(500)
    expect((await host.get('/v1/kv/primary?cached&raw')).text).toBe('a')
  })

  test('?stale asks a server when the stream has become silent', async () => {
    const host = await hostWithKey()
    host.isFrozen = true
    host.reached.setKey('primary', 'b')
    await host.pass(3_100)
    expect((await host.get('/v1/kv/primary?stale&raw')).text).toBe('b')
  })
})

test.each([
  {
    what: 'a service',
    operation: { Service: { Verb: 'set', Node: 'n1', Service: { ID: 'web', Service: 'web', Port: 81 } } },
    port: 81,
    forwarded: 2,
  },
  { what: 'a key', operation: { KV: { Verb: 'set', Key: 'a' } }, port: 80, forwarded: 1 },
])(
  'a transaction that changes $what is followed by the right port',
  async ({ operation, port, forwarded }) => {
    const host = await hostWithWeb()
    await host.send('PUT /v1/txn', { body: JSON.stringify([operation]) })
    expect((await host.send(`GET ${web}?stale`)).json).toMatchObject([{ Service: { Port: port } }])
    expect(host.forwarded).toHaveLength(forwarded)
  },
)

test('a prefix that has lost its last key has the index of a server', async () => {
  const host = new TestHost()
  const indexOf = async (query: string) =>
    (await host.get(`/v1/kv/p/?recurse&${query}`)).headers['X-Consul-Index']
  host.reached.setKey('p/a', '1')
  await indexOf('cached')
  await host.pass(5_000)
  await host.send('DELETE /v1/kv/p/a')
  await host.pass()
  host.reached.setKey('other', '1')
  await host.pass(2_000)
  expect(await indexOf('cached')).toBe(await indexOf('consistent'))
})

test('a registration is read back although the stream has not returned yet, and delays no read after a failure', async () => {
  const host = await hostWithWeb()
  const server = await cutOff(host, 20_000)
  host.connect(server)
  host.clock.advance(1)
  const body = JSON.stringify({ Node: 'n2', Address: '10.0.0.2', Service: { Service: 'web' } })
  await host.send('PUT /v1/catalog/register', { body })
  expect(nodesIn(await host.get(`${web}?stale`))).toEqual(['n1', 'n2'])
  await cutOff(host, 5_000)
  host.connect(server)
  host.forwarded.length = 0
  expect([nodesIn(await host.get(`${web}?stale`)), host.forwarded]).toEqual([['n1'], []])
})

describe('rights', () => {
  const rules = (node: string): string =>
    `service "web" { policy = "read" } node_prefix "${node}" { policy = "read" }`

  test('without servers, deny ends the use of the cache after token_ttl, also for watchers', async () => {
    const { access } = tokens({ secret: rules('') })
    const host = await hostWithWeb({ access, downPolicy: 'deny', tokenTtlMs: 10_000 }, 'secret')
    const watcher = await watch(host, `${web}?stale`, 'secret')
    await cutOff(host, 8_000)
    expect([(await host.get(`${web}?stale`, 'secret')).status, watcher.reply]).toEqual([200, undefined])
    await host.pass(4_000)
    expect([(await host.get(`${web}?stale`, 'secret')).status, watcher.reply?.status]).toEqual([500, 500])
  })

  test('a server without a leader that does not know the token revokes nothing, and one with a leader does', async () => {
    const host = await hostWithWeb({ access: tokens({ secret: rules('') }).access }, 'secret')
    await host.get(`${web}?cached&near=n1`, 'secret')
    await host.pass()
    const of = () => Promise.reject(new UnconfirmedError(failure('access.unknown-token')))
    host.connect(new TestServer(host.clock, { ...tokens().access, callers: { of } }))
    await host.pass(6_000)
    const targets = [`${web}?max_stale=1s`, `${web}?stale`, `${web}?cached&near=n1`]
    const statuses = async () =>
      (await Promise.all(targets.map((each) => host.get(each, 'secret')))).map(({ status }) => status)
    expect([await statuses(), await statuses()]).toEqual([
      [403, 200, 200],
      [403, 200, 200],
    ])
    host.connect(new TestServer(host.clock, tokens().access))
    await host.pass(6_000)
    expect([await statuses(), host.cache.size]).toEqual([[403, 403, 403], 0])
  })

  test('a server that lags does not bring back former rights, also not for a new name', async () => {
    const { access, set } = tokens({ secret: rules('') })
    const host = await hostWithWeb({ access }, 'secret')
    const lagging = new TestServer(host.clock, tokens({ secret: rules('other') }).access)
    lagging.register('web')
    lagging.loseLeader()
    // This stands for the log entry that changes the policy. The rows stay the same.
    host.reached.setKey('policy', '')
    set('secret', rules('n'))
    await host.pass(2_000)
    host.connect(lagging)
    await host.get('/v1/health/service/new?stale', 'secret')
    await host.pass(6_000)
    expect(nodesIn(await host.get(`${web}?stale`, 'secret'))).toEqual(['n1'])
  })

  test('a token_ttl of 0 lets a server check every read', async () => {
    const { access, set } = tokens({ secret: rules('') })
    const host = await hostWithWeb({ access, tokenTtlMs: 0 }, 'secret')
    set('secret', undefined)
    host.clock.advance(150)
    expect((await host.send(`GET ${web}?stale`, { headers: { 'x-consul-token': 'secret' } })).status).toBe(
      403,
    )
  })

  test.each(['extend-cache', 'allow'])('a token expires without servers, with %s', async (downPolicy) => {
    const { access } = tokens({ secret: rules('') })
    const of = async (secret: string) => ({
      ...(await access.callers.of(secret)),
      expiresAtMs: wallStartMs + 60_000,
    })
    const host = await hostWithWeb({ access: { ...access, callers: { of } }, downPolicy }, 'secret')
    const targets = [`${web}?cached`, `${web}?cached&near=n1`]
    const statuses = async () =>
      (await Promise.all(targets.map((each) => host.get(each, 'secret')))).map(({ status }) => status)
    await statuses()
    await host.pass()
    await cutOff(host, 50_000)
    expect(await statuses()).toEqual([200, 200])
    await host.pass(6_000)
    expect(await statuses()).toEqual([500, 500])
  })

  test('what was read with former rights is gone when the agent has learnt of the new ones', async () => {
    const { access, set } = tokens({ secret: rules('') })
    const host = await hostWithWeb({ access }, 'secret')
    await host.get(`${web}?cached&near=n1`, 'secret')
    await host.pass()
    set('secret', rules('other'))
    await host.pass(1_200)
    await cutOff(host, 100)
    expect(nodesIn(await host.get(`${web}?cached`, 'secret'))).toEqual([])
    expect((await host.get(`${web}?cached&near=n1`, 'secret')).status).toBe(500)
  })

  test('a key that the token may not read never reaches the agent', async () => {
    const host = new TestHost({ access: tokens({ secret: 'key "a/open" { policy = "read" }' }).access })
    for (const key of ['a/open', 'a/closed']) host.reached.setKey(key, key)
    expect((await host.get('/v1/kv/a/closed?cached', 'secret')).status).toBe(403)
    expect((await host.get('/v1/kv/a/?cached&recurse', 'secret')).json).toMatchObject([{ Key: 'a/open' }])
    expect(host.received).not.toContain(btoa('a/closed'))
  })
})

describe('a blocking query with an index from before a restore', () => {
  test('returns after a few seconds', async () => {
    const host = await hostWithWeb()
    let answered: Answered | undefined
    void host.send(`GET ${web}?stale&index=1000`).then((reply) => (answered = reply))
    await host.pass(6_000)
    expect(answered && nodesIn(answered)).toEqual(['n1'])
  })

  test('waits while no server confirms the cache, which may only be late', async () => {
    const host = await hostWithWeb()
    const server = await cutOff(host, 1_000)
    let answered: Answered | undefined
    void host.send(`GET ${web}?cached&index=1000`).then((reply) => (answered = reply))
    await host.pass(20_000)
    expect(answered).toBeUndefined()
    host.connect(server)
    await host.pass(11_000)
    expect(answered && nodesIn(answered)).toEqual(['n1'])
  })
})

test('the streamed reply to a forwarded blocking query lasts until its caller disconnects', async () => {
  const host = await hostWithWeb()
  const sent: Cancellation[] = []
  const stream = Readable.from([Buffer.from('[]')])
  const api: ApiHandler = async ({ cancellation }) => {
    sent.push(cancellation)
    return { status: 200, headers: {}, body: Buffer.alloc(0), stream }
  }
  Object.assign(host.reached, { api })
  const cancellation = new Cancellation()
  const headers = { 'cache-control': 'max-age=0' }
  expect((await host.send(`GET ${web}?cached&index=1`, { headers, cancellation })).stream).toBe(stream)
  await host.pass()
  expect(sent.map(({ cancelled }) => cancelled)).toEqual([false])
  cancellation.cancel()
  expect(sent.map(({ cancelled }) => cancelled)).toEqual([true])
})
