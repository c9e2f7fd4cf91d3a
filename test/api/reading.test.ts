import { describe, expect, test } from 'vitest'
import { Cancellation } from '../../src/base/cancellation.ts'
import { failure } from '../../src/base/failure.ts'
import { ask, isForLeader, registryWorld } from '../support/api-world.ts'

/** Lets everything run that can run without time passing. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < 10; turn++) await new Promise((resolve) => setImmediate(resolve))
}

const noSamenessGroups =
  'sameness groups are a Consul Enterprise feature; remove the parameter, and fail over with a prepared query'
const fromConsul =
  'this request names the namespace "x", but came through an agent that has no namespaces, such as Consul; send it to a Proconsul agent, or name none'

test.each([
  ['GET /v1/kv/a?index=x', 400, 'Invalid index'],
  ['GET /v1/kv/a?index=-1', 400, 'Invalid index'],
  ['GET /v1/kv/a?wait=x', 400, 'Invalid wait time'],
  ['GET /v1/kv/a?wait=1', 400, 'Invalid wait time'],
  ['GET /v1/kv/a?stale&consistent', 400, 'Cannot specify ?stale with ?consistent, conflicting semantics.'],
  ['GET /v1/kv/a?cached&consistent', 400, 'Cannot specify ?cached with ?consistent, conflicting semantics.'],
  ['GET /v1/kv/a?max_stale=x', 400, 'Invalid max_stale value "x"'],
  ['GET /v1/kv/a?dc=x', 500, 'No path to datacenter'],
  ['GET /v1/kv/a?ns=x', 400, fromConsul],
  [
    'GET /v1/kv/a?partition=x',
    400,
    'Invalid query parameter: "partition" - Partitions are a Consul Enterprise feature; remove it, and separate environments with namespaces',
  ],
  ['GET /v1/health/service/a?sameness-group=x', 400, noSamenessGroups],
  ['GET /v1/health/service/a?sg=x', 400, noSamenessGroups],
  ['GET /v1/kv/a?ns=', 404, ''],
  ['GET /v1/status/leader?ns=x', 200, '"127.0.0.1:8300"'],
  ['GET /v1/query?ns=x', 400, fromConsul],
  ['GET /v1/query?ns=default', 200, '[]'],
  [
    'GET /v1/kv/a?max_stale=1s&consistent',
    400,
    'Cannot specify ?stale with ?consistent, conflicting semantics.',
  ],
  ['GET /v1/kv/a?x=%zz', 500, 'invalid URL escape in the query: %zz; use percent-encoding of UTF-8'],
  ['GET /v1/health/service/a?passing=x', 400, 'Invalid value for ?passing'],
  ['GET /v1/health/service/', 400, 'Missing service name'],
  ['GET /v1/health/state/', 400, 'Missing check state'],
  ['GET /v1/catalog/node/', 400, 'Missing node name'],
  ['GET /v1/nope', 404, 'Invalid URL path: not a recognized HTTP API endpoint\n'],
  ['GET /v1/catalog/nodesx', 404, 'Invalid URL path: not a recognized HTTP API endpoint\n'],
  ['POST /v1/kv/a', 405, 'method POST not allowed'],
  ['HEAD /v1/kv/a', 405, 'method HEAD not allowed'],
  ['GET /v1/catalog/register', 405, 'method GET not allowed'],
  ['OPTIONS /v1/kv/a', 200, ''],
  ['GET /v1/kv', 307, ''],
])('%s is answered %i', async (line, status, text) => {
  const reply = await ask(registryWorld().api, line)
  expect([reply.status, reply.text]).toEqual([status, text])
})

test('the methods allowed are those of the table', async () => {
  const { api } = registryWorld()
  expect((await ask(api, 'OPTIONS /v1/kv/a')).headers).toEqual({ Allow: 'OPTIONS,GET,PUT,DELETE' })
  expect((await ask(api, 'POST /v1/catalog/nodes')).headers).toMatchObject({ Allow: 'OPTIONS,GET' })
})

test('only requests that change the registry go to the leader', () => {
  const goes = (method: string, path: string): boolean =>
    isForLeader({
      method,
      namespace: 'default',
      path,
      query: '',
      headers: {},
      body: Buffer.alloc(0),
      cancellation: new Cancellation(),
    })
  expect(goes('PUT', '/v1/kv/a')).toBe(true)
  expect(goes('DELETE', '/v1/kv/a/b')).toBe(true)
  expect(goes('PUT', '/v1/catalog/register')).toBe(true)
  expect(goes('GET', '/v1/kv/a')).toBe(false)
  expect(goes('OPTIONS', '/v1/kv/a')).toBe(false)
  expect(goes('PUT', '/v1/catalog/nodes')).toBe(false)
})

describe('consistency', () => {
  test.each([
    ['', 'default', 'leader'],
    ['?consistent', 'consistent', 'consistent'],
    ['?stale', 'stale', 'stale'],
    ['?max_stale=50ms', 'stale', 'stale'],
    ['?max_stale=10ms', 'default', 'leader'],
  ])('"%s" reads in mode %s', async (query, mode, shown) => {
    const { api, registry } = registryWorld()
    registry.lastContactMs = 20
    const { headers } = await ask(api, `GET /v1/catalog/nodes${query}`)
    expect(registry.barriers).toEqual([mode])
    expect(headers).toMatchObject({ 'X-Consul-Effective-Consistency': shown, 'X-Consul-Lastcontact': '20' })
  })

  test.each([
    ['', undefined, 'stale', { 'X-Cache': 'HIT', Age: '2' }],
    ['', 'max-age=60', 'stale', { 'X-Cache': 'HIT', Age: '2' }],
    ['', 'max-age=2', 'default', { 'X-Cache': 'MISS' }],
    ['', 'max-age=0', 'default', { 'X-Cache': 'MISS' }],
    ['', 'must-revalidate, max-age=60', 'default', { 'X-Cache': 'MISS' }],
    ['&stale', 'max-age=0', 'default', { 'X-Cache': 'MISS' }],
  ])('"?cached%s" with Cache-Control %s reads in mode %s', async (more, control, mode, shown) => {
    const { api, registry } = registryWorld()
    registry.lastContactMs = 2_500
    const headers = control === undefined ? {} : { 'cache-control': control }
    const reply = await ask(api, `GET /v1/health/service/web?cached${more}`, { headers })
    expect(registry.barriers).toEqual([mode])
    const { 'X-Cache': cache, Age } = reply.headers
    expect({ ...(cache && { 'X-Cache': cache }), ...(Age && { Age }) }).toEqual(shown)
  })

  test('an invalid Cache-Control header is rejected by every read, as in Consul', async () => {
    const { api } = registryWorld()
    const headers = { 'cache-control': 'max-age=x' }
    const { status, text } = await ask(api, 'GET /v1/kv/a', { headers })
    expect([status, text]).toEqual([400, 'Invalid Cache-Control header.'])
  })

  test('keys are never read from a cache', async () => {
    const { api, registry } = registryWorld()
    await ask(api, 'GET /v1/kv/a?cached')
    expect(registry.barriers).toEqual(['default'])
  })

  test('the answer is read after the barrier, not before', async () => {
    const { api, registry } = registryWorld()
    const barrier = Promise.withResolvers<void>()
    registry.barrier = barrier.promise
    const reply = ask(api, 'GET /v1/kv/a?raw')
    registry.apply({ type: 'kv-set', key: 'a', value: Buffer.from('new'), flags: 0, cas: undefined })
    barrier.resolve()
    expect((await reply).text).toBe('new')
  })

  test('without a leader only stale reads are answered', async () => {
    const { api, registry } = registryWorld()
    registry.barrier = Promise.reject(failure('raft.no-leader'))
    const { status, text } = await ask(api, 'GET /v1/catalog/nodes')
    expect([status, text]).toEqual([500, 'No cluster leader'])
    expect((await ask(api, 'GET /v1/catalog/nodes?stale')).status).toBe(200)
  })
})

describe('a blocking query', () => {
  const put = (value: string, key = 'a') =>
    ({ type: 'kv-set', key, value: Buffer.from(value), flags: 0, cas: undefined }) as const

  test('answers at once if the caller is behind, or has no index', async () => {
    const { api, registry } = registryWorld()
    registry.apply(put('1'))
    expect((await ask(api, 'GET /v1/kv/a?index=10&raw')).text).toBe('1')
    expect((await ask(api, 'GET /v1/kv/a?index=0&wait=10s&raw')).text).toBe('1')
    expect((await ask(api, 'GET /v1/kv/a?wait=10s&raw')).text).toBe('1')
  })

  test('waits for a change of its own key and is not woken by others', async () => {
    const { api, registry, clock } = registryWorld()
    const { index } = registry.apply(put('1'))
    let answered = false
    const reply = ask(api, `GET /v1/kv/a?index=${index}&raw`).finally(() => (answered = true))
    registry.apply(put('x', 'b'))
    registry.apply(put('1'))
    await settle()
    expect(answered).toBe(false)
    registry.apply(put('2'))
    expect(await reply).toMatchObject({ text: '2', headers: { 'X-Consul-Index': '14' } })
    expect(clock.pending).toBe(0)
  })

  test('for a key that is not there waits until it is', async () => {
    const { api, registry } = registryWorld()
    const reply = ask(api, 'GET /v1/kv/a?index=1&raw')
    registry.apply(put('x', 'b'))
    await settle()
    registry.apply(put('1'))
    expect((await reply).text).toBe('1')
  })

  test('gives the same answer again when its time is up, a sixteenth later at most', async () => {
    const { api, registry, clock } = registryWorld()
    const { index } = registry.apply(put('1'))
    let answered = false
    const reply = ask(api, `GET /v1/kv/a?index=${index}&wait=16s&raw`).finally(() => (answered = true))
    await settle()
    clock.advance(15_999)
    await settle()
    expect(answered).toBe(false)
    clock.advance(1_001)
    expect(await reply).toMatchObject({
      status: 200,
      text: '1',
      headers: { 'X-Consul-Index': String(index) },
    })
  })

  test('with an index ahead of the registry waits for its time, then returns the lower index', async () => {
    const { api, registry, clock } = registryWorld()
    const { index } = registry.apply(put('1'))
    const reply = ask(api, 'GET /v1/kv/a?index=1000&wait=1s&raw')
    await settle()
    clock.advance(2_000)
    expect((await reply).headers['X-Consul-Index']).toBe(String(index))
  })

  test('ahead of the registry, as after a restored snapshot, does not wait for minutes', async () => {
    const { api, registry, clock } = registryWorld()
    const { index } = registry.apply(put('1'))
    const reply = ask(api, 'GET /v1/kv/a?index=1000&raw')
    await settle()
    clock.advance(10_000)
    expect((await reply).headers['X-Consul-Index']).toBe(String(index))
  })

  test.each([
    { knownLeader: false, lastContactMs: 0 },
    { knownLeader: true, lastContactMs: 60_000 },
  ])('ahead of a server that may be late, a stale one waits until that is current: %o', async (late) => {
    const { api, registry, clock } = registryWorld()
    const { index } = registry.apply(put('1'))
    registry.contact = () => late
    const answers: unknown[] = []
    for (const asked of [1000, index + 1])
      void ask(api, `GET /v1/kv/a?index=${asked}&raw&stale`).then(({ text }) => answers.push([asked, text]))
    const pass = async (): Promise<void> => {
      await settle()
      clock.advance(10_000)
      await settle()
    }
    await pass()
    expect(answers).toEqual([])
    registry.apply(put('2'))
    registry.contact = () => ({ knownLeader: true, lastContactMs: 0 })
    await pass()
    expect(answers).toEqual([[1000, '2']])
  })

  test('waits ten minutes at most, however long it wants to', async () => {
    const { api, clock } = registryWorld()
    const reply = ask(api, 'GET /v1/kv/a?index=1&wait=100h')
    await settle()
    clock.advance(640_000)
    expect((await reply).status).toBe(404)
  })

  test('leaves nothing behind when its client disconnects', async () => {
    const { api, clock } = registryWorld()
    const cancellation = new Cancellation()
    const reply = ask(api, 'GET /v1/kv/a?index=1', { cancellation })
    await settle()
    expect(clock.pending).toBe(1)
    cancellation.cancel()
    await reply
    expect(clock.pending).toBe(0)
  })

  test('shares the bytes of its answer with all queries that waited for it', async () => {
    const { api, registry } = registryWorld()
    const { index } = registry.apply(put('1'))
    const replies = Array.from({ length: 500 }, () => ask(api, `GET /v1/kv/a?index=${index}`))
    await settle()
    registry.apply(put('2'.repeat(900)))
    const bodies = new Set((await Promise.all(replies)).map(({ body }) => body))
    expect(bodies.size).toBe(1)
  })
})
