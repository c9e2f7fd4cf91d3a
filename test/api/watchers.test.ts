/** Many wait and much changes: only those wake who have news, and the news is encoded once. */
import { describe, expect, test } from 'vitest'
import type { ApiHandler } from '../../src/ports/request.ts'
import { createRegistryApi } from '../../src/api/index.ts'
import { BlockingQueries } from '../../src/api/reading/blocking-queries.ts'
import { Cancellation } from '../../src/base/cancellation.ts'
import { failure } from '../../src/base/failure.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { type GaugeName, type Metrics, silentMetrics } from '../../src/domain/metrics.ts'
import { seededRandom } from '../../src/base/random.ts'
import { ask } from '../support/api-world.ts'
import { LocalRegistry } from '../support/local-registry.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { classified, routes } from '../support/routes.ts'
import { apiConfig } from '../support/api-config.ts'

interface World {
  readonly api: ApiHandler
  readonly clock: ManualClock
  readonly registry: LocalRegistry
  gauge(name: GaugeName): number | undefined
}

function measuredWorld(): World {
  const gauges = new Map<GaugeName, () => number | undefined>()
  const metrics: Metrics = { ...silentMetrics, gauge: (name, read) => void gauges.set(name, read) }
  const parts = { registry: new LocalRegistry(), clock: new ManualClock(), random: seededRandom(1) }
  const api = classified(
    createRegistryApi(
      { ...parts, routes, log: silentLogger, metrics, addressOwnerAt: () => undefined },
      apiConfig,
    ),
  )
  return { api, clock: parts.clock, registry: parts.registry, gauge: (name) => gauges.get(name)?.() }
}

async function register(api: ApiHandler, service: string, port: number, node = 'n1'): Promise<void> {
  const body = { Node: node, Address: '10.0.0.1', Service: { Service: service, Port: port } }
  expect((await ask(api, 'PUT /v1/catalog/register', { body })).status).toBe(200)
}

async function wait(
  api: ApiHandler,
  service: string,
): Promise<{ status: number; index: string | undefined }> {
  const first = await ask(api, `GET /v1/health/service/${service}`)
  const { status, headers } = await ask(
    api,
    `GET /v1/health/service/${service}?index=${first.headers['X-Consul-Index']}`,
  )
  return { status, index: headers['X-Consul-Index'] }
}

/** All that is due in this process has run. */
async function settled(): Promise<void> {
  for (let turns = 0; turns < 5; turns++) await new Promise((resolve) => setImmediate(resolve))
}

test('constant changes to 500 services wake no query for an unchanged or missing service', async () => {
  const { api, gauge } = measuredWorld()
  for (let number = 0; number < 500; number++) await register(api, `busy-${number}`, 1, `n${number % 50}`)
  await register(api, 'quiet', 1, 'quiet-host')
  const [quiet, absent] = [wait(api, 'quiet'), wait(api, 'absent')]
  await settled()
  expect(gauge('rpc.queries_blocking')).toBe(2)
  for (let port = 2; port < 12; port++) {
    for (let number = 0; number < 500; number++)
      await register(api, `busy-${number}`, port, `n${number % 50}`)
    await settled()
  }
  expect([gauge('rpc.queries_woken'), gauge('rpc.queries_blocking')]).toEqual([0, 2])
  await register(api, 'quiet', 2, 'quiet-host')
  await register(api, 'absent', 1, 'quiet-host')
  expect((await Promise.all([quiet, absent])).map(({ status }) => status)).toEqual([200, 200])
  expect(gauge('rpc.queries_woken')).toBe(2)
})

test('4 000 blocking queries for one service receive the same bytes, which are encoded once', async () => {
  const { api, gauge } = measuredWorld()
  for (let node = 0; node < 50; node++) await register(api, 'web', 80, `n${node}`)
  const { headers } = await ask(api, 'GET /v1/health/service/web')
  const request = {
    method: 'GET',
    namespace: 'default',
    path: '/v1/health/service/web',
    query: `index=${headers['X-Consul-Index']}`,
    headers: {},
    body: Buffer.alloc(0),
    cancellation: new Cancellation(),
  }
  const waiting = Array.from({ length: 4_000 }, () => api(request))
  await settled()
  expect(gauge('rpc.queries_blocking')).toBe(4_000)
  const before = gauge('answers.encoded') ?? NaN
  await register(api, 'web', 81, 'n7')
  const replies = await Promise.all(waiting)
  expect(new Set(replies.map(({ body }) => body)).size).toBe(1)
  expect(replies[0]?.body.toString()).toContain('"Port":81')
  expect((gauge('answers.encoded') ?? NaN) - before).toBe(1)
})

test('blocking queries fail when the server loses its leader, except stale ones', async () => {
  const { api, gauge, registry } = measuredWorld()
  const waiting = ask(api, 'GET /v1/kv/a?index=99')
  const patient = ask(api, 'GET /v1/kv/a?index=99&stale')
  await settled()
  registry.knownLeader = false
  registry.outdated.notify()
  expect(await waiting).toMatchObject({ status: 500, text: 'No cluster leader' })
  expect(gauge('rpc.queries_blocking')).toBe(1)
  registry.index = 99
  await ask(api, 'PUT /v1/kv/a')
  expect((await patient).status).toBe(200)
})

test('a stale blocking query ends with the true age at a server that lags behind its leader', async () => {
  const { api, registry } = measuredWorld()
  const waiting = ask(api, 'GET /v1/kv/a?index=1&stale')
  await settled()
  registry.lastContactMs = 8_000
  registry.outdated.notify()
  expect(await waiting).toMatchObject({ status: 404, headers: { 'X-Consul-Lastcontact': '8000' } })
})

test('a stale blocking query of another agent returns when the leader is lost, but not throughout the outage', async () => {
  const { api, gauge, registry } = measuredWorld()
  const fromAgent: ApiHandler = (request) => api({ ...request, peer: { address: '', isLegacy: false } })
  const early = ask(fromAgent, 'GET /v1/kv/a?index=1&stale')
  await settled()
  stopFollowing(registry, 60_000)
  registry.knownLeader = false
  void ask(fromAgent, 'GET /v1/kv/a?index=1&stale')
  await settled()
  registry.outdated.notify()
  await settled()
  await settled()
  expect(gauge('rpc.queries_blocking')).toBe(1)
  expect(await early).toMatchObject({ status: 404, headers: { 'X-Consul-Knownleader': 'false' } })
})

test('without a leader, a stale blocking query waits only as long as its max_stale allows', async () => {
  const { api, gauge, registry } = measuredWorld()
  const strict = ask(api, 'GET /v1/kv/a?index=1&max_stale=5s')
  void ask(api, 'GET /v1/kv/a?index=1&max_stale=1m')
  await settled()
  stopFollowing(registry, 8_000)
  registry.knownLeader = false
  registry.outdated.notify()
  expect(await strict).toMatchObject({ status: 500, text: 'No cluster leader' })
  expect(gauge('rpc.queries_blocking')).toBe(1)
})

test.each([
  { ageMs: 500, status: 404 },
  { ageMs: 2_000, status: 500 },
])('a wait that ends on a state of age $ageMs ms gives status $status', async ({ ageMs, status }) => {
  const { api, clock, registry } = measuredWorld()
  const waiting = ask(api, 'GET /v1/kv/a?index=1&wait=3s')
  await settled()
  stopFollowing(registry, ageMs)
  clock.advance(4_000)
  expect((await waiting).status).toBe(status)
})

test('a stream of changes fails when its server stops following the leader', async () => {
  const registry = new LocalRegistry()
  const { state } = registry
  const onOutdated = (run: () => void) => registry.onOutdated(run)
  const blocking = new BlockingQueries({
    state,
    onOutdated,
    clock: new ManualClock(),
    random: seededRandom(1),
  })
  const options = { mode: 'default', waitMs: 15_000, cancellation: new Cancellation() } as const
  const waiting = blocking.untilTouched(state.kv('a').topics, options)
  registry.outdated.notify()
  await expect(waiting).rejects.toThrow('No cluster leader')
})

function stopFollowing(registry: LocalRegistry, ageMs: number): void {
  registry.lastContactMs = ageMs
  registry.readBarrier = (mode) => (mode === 'stale' ? undefined : Promise.reject(failure('raft.no-leader')))
}

test('an excess blocking query is rejected with an error message, and there is room when one ends', async () => {
  const registry = new LocalRegistry()
  const { state } = registry
  const parts = { state, clock: new ManualClock(), random: seededRandom(1) }
  const blocking = new BlockingQueries(parts, 2)
  const timeLimits = { index: 1, mode: 'default', waitMs: 1_000, cancellation: new Cancellation() } as const
  const waitFor = (key: string): Promise<void> => blocking.untilNewer(state.kv(key), timeLimits)
  const waiting = [waitFor('a'), waitFor('b')]
  await expect(waitFor('c')).rejects.toThrow(
    '2 blocking queries are already waiting on this server; try again later',
  )
  timeLimits.cancellation.cancel()
  await Promise.all(waiting)
  expect(blocking.waiting).toBe(0)
})

describe('a prefix without keys', () => {
  const waitFor = async (api: ApiHandler, target: string): Promise<(number | undefined)[]> => {
    const { headers } = await ask(api, `GET ${target}`)
    const index = headers['X-Consul-Index']
    const reply = await ask(api, `GET ${target}&index=${index}`)
    return [reply.status, Number(index), Number(reply.headers['X-Consul-Index'])]
  }

  test('is answered soon after any key was written, so that its watchers look at their other prefixes', async () => {
    const { api, clock, registry } = measuredWorld()
    await ask(api, 'PUT /v1/kv/config/orders/greeting', { body: 'a' })
    const before = registry.index
    const waiting = ['?recurse', '?keys'].map((how) => waitFor(api, `/v1/kv/config/orders,default/${how}`))
    await settled()
    await ask(api, 'PUT /v1/kv/config/orders/greeting', { body: 'b' })
    await ask(api, 'DELETE /v1/kv/config/orders/greeting')
    await settled()
    clock.advance(100)
    expect(await Promise.all(waiting)).toEqual(Array(2).fill([404, before, before + 2]))
  })

  test('is answered at once when it gets a key', async () => {
    const { api } = measuredWorld()
    const waiting = waitFor(api, '/v1/kv/new/?recurse')
    await settled()
    await ask(api, 'PUT /v1/kv/new/key', { body: 'x' })
    expect((await waiting)[0]).toBe(200)
  })

  test('4 000 blocking queries are woken in batches, not by each of a thousand writes', async () => {
    const { api, clock, gauge } = measuredWorld()
    const statuses: number[] = []
    const watch = async (): Promise<void> => {
      const [status = NaN] = await waitFor(api, '/v1/kv/none/?recurse')
      statuses.push(status)
    }
    const waiting = Array.from({ length: 4_000 }, watch)
    await settled()
    for (let write = 0; write < 1_000; write++) await ask(api, `PUT /v1/kv/busy/${write}`)
    await settled()
    expect([gauge('rpc.queries_woken'), statuses.length]).toEqual([0, 0])
    clock.advance(100)
    for (let turns = 0; turns < 100; turns++) await settled()
    expect(statuses.length).toBeGreaterThan(0)
    expect(statuses.length).toBeLessThan(500)
    for (let batches = 0; batches < 100; batches++) {
      clock.advance(100)
      await settled()
    }
    await Promise.all(waiting)
    expect(gauge('rpc.queries_woken')).toBe(4_000)
    expect(new Set(statuses)).toEqual(new Set([404]))
  })
})
