import { beforeEach, expect, test } from 'vitest'
import { failure } from '../../src/base/failure.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { UnconfirmedError } from '../../src/base/unconfirmed-error.ts'
import { createFollow, decodeJson, type Follow } from '../../src/follow/follow.ts'
import { AgentFollowMonitor } from '../../src/follow/monitor.ts'
import { ReplicaCache } from '../../src/follow/replica-cache.ts'
import { Replica, type ReplicaQuery } from '../../src/follow/replica.ts'
import { SharedReplicas } from '../../src/follow/shared-replicas.ts'
import { replyOf, type ApiReply, type ApiRequest } from '../../src/ports/request.ts'
import { ManualClock } from '../support/manual-clock.ts'

let clock: ManualClock
let monitor: AgentFollowMonitor
let follow: Follow
let asked: { request: ApiRequest; resolve: (reply: ApiReply) => void }[]
/** If it is set, every request gets it at once. */
let always: ApiReply | undefined

beforeEach(() => {
  clock = new ManualClock()
  monitor = new AgentFollowMonitor(clock)
  asked = []
  always = undefined
  const handler = async (request: ApiRequest): Promise<ApiReply> =>
    always ?? new Promise((resolve) => asked.push({ request, resolve }))
  follow = createFollow({ handler, clock, followMonitor: monitor })
})

const query: ReplicaQuery<unknown> = { subject: 'the x', target: '/v1/x?stale', decode: decodeJson }
const noServers = replyOf(failure('agent.no-servers'))
const turn = () => new Promise(setImmediate)
const open = () => asked.filter(({ request }) => !request.cancellation.cancelled)
const queries = () => open().map(({ request }) => request.query.replace(/&wait=.*/, ''))
const codes = () => monitor.conditions().map(({ code }) => code)

const value = (json: unknown, index: number, headers = {}, status = 200): ApiReply => ({
  status,
  headers: { 'X-Consul-Index': String(index), ...headers },
  body: Buffer.from(JSON.stringify(json)),
})

async function answer(reply: ApiReply): Promise<void> {
  for (const { resolve } of asked.splice(0)) resolve(reply)
  await turn()
}

async function keepAnswering(reply: ApiReply, seconds: number): Promise<void> {
  always = reply
  await answer(reply)
  await advance(seconds)
  always = undefined
}

async function advance(seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++) {
    clock.advance(1_000)
    await turn()
  }
}

function start(more: Partial<ReplicaQuery<unknown>> = {}) {
  const changes: string[] = []
  const replica: Replica<unknown> = new Replica(follow, { ...query, ...more }, (hasChanged) => {
    if (hasChanged) changes.push(replica.outcome.is)
  })
  replica.start()
  return { replica, changes }
}

test('a value has the time of its confirmation, and says whether it is partial', async () => {
  const { replica } = start()
  expect(replica.outcome).toEqual({ is: 'unknown', last: undefined, error: undefined })
  await advance(5)
  await answer(value('a', 3, { 'X-Consul-Lastcontact': '2000', 'X-Consul-Results-Filtered-By-Acls': 'true' }))
  const confirmedAtMs = clock.nowMs() - 2_000
  expect(replica.outcome).toEqual({ is: 'known', value: 'a', confirmedAtMs, isPartial: true })
})

test.each([
  ['absent', replyOf(failure('api.not-found', { reason: 'no' }))],
  ['denied', replyOf(failure('access.unknown-token'))],
  ['denied', { status: 403, headers: {}, body: Buffer.from('Permission denied') }],
  ['unknown', replyOf(new UnconfirmedError(failure('access.unknown-token')))],
  ['unknown', replyOf(failure('access.unresolved'))],
  ['unknown', replyOf(failure('dc.unreachable'))],
  ['unknown', noServers],
  ['unknown', { ...value('', 9), body: Buffer.from('{') }],
])('a reply makes it %s, and only unknown keeps the value (%#)', async (is, reply) => {
  const { replica } = start()
  await answer(value('a', 3))
  await answer(reply)
  expect(replica.outcome.is).toBe(is)
  expect(JSON.stringify(replica.outcome).includes('"a"')).toBe(is === 'unknown')
})

test('an unknown datacenter proves a value absent after a minute, unless the reader needs it', async () => {
  const [usual, needy] = [start(), start({ needsDatacenter: true })]
  await answer(value('a', 3))
  await keepAnswering(replyOf(failure('dc.unknown')), 55)
  expect(usual.replica.outcome).toMatchObject({ last: { value: 'a' } })
  await keepAnswering(replyOf(failure('dc.unknown')), 10)
  expect([usual.replica.outcome.is, needy.replica.outcome.is]).toEqual(['absent', 'unknown'])
})

test('a lower index counts only if the leader confirms it', async () => {
  const { replica } = start()
  await answer(value('new', 50))
  await answer(value('old', 7))
  expect(queries()).toEqual([''])
  await answer(value('new', 50))
  expect([replica.outcome, queries()]).toMatchObject([{ value: 'new' }, ['stale&index=7']])
  await answer(value('rebuilt', 8))
  await answer(value('rebuilt', 8))
  expect(replica.outcome).toMatchObject({ is: 'known', value: 'rebuilt' })
})

test('a server without a leader neither brings back what was deleted, nor deletes what is newer', async () => {
  const leaderless = { 'X-Consul-Knownleader': 'false' }
  const { replica } = start()
  await answer(value('', 50, {}, 404))
  expect([replica.outcome.is, queries()]).toEqual(['absent', ['stale&index=50']])
  await answer(value('deleted', 7, leaderless))
  expect(replica.outcome).toMatchObject({ is: 'unknown', last: undefined })
  await advance(1)
  await answer(value('new', 60))
  await answer(value('', 50, leaderless, 404))
  expect(replica.outcome).toMatchObject({ is: 'unknown', last: { value: 'new' } })
})

test('readers hear of changes, not of repeated answers or failures', async () => {
  const { changes } = start()
  await answer(value('a', 3))
  await answer(value('a', 4))
  await keepAnswering(noServers, 10)
  await advance(3)
  await answer(value('a', 4))
  expect(changes).toEqual(['known', 'unknown', 'known'])
})

test('a query that gets no reply fails, and is sent again', async () => {
  const { replica } = start({ waitMs: 16_000 })
  await answer(value('a', 3))
  await advance(48)
  expect([replica.outcome.is, queries()]).toEqual(['unknown', ['stale']])
})

test('a new token of the agent restarts the queries that use it, and its refusal is ignored', async () => {
  const { changes } = start()
  start({ token: () => 'own' })
  await answer(value('a', 3))
  const [old] = asked
  monitor.notifyInputChange()
  old?.resolve(replyOf(failure('access.unknown-token')))
  await turn()
  expect([changes, queries()]).toEqual([['known'], ['stale&index=3', 'stale']])
})

test.each([
  ['copy-outdated', noServers],
  ['token-refused', replyOf(failure('access.unknown-token'))],
])('a lasting failure raises %s, until the answer returns or nobody follows', async (code, reply) => {
  const [one, two] = [start(), start()]
  await answer(value('a', 3))
  await keepAnswering(reply, 10)
  expect(codes()).toEqual([])
  await keepAnswering(reply, 10)
  expect(monitor.conditions()).toEqual([
    { code, message: expect.stringContaining('the x and 1 more for 20 s') },
  ])
  two.replica.stop()
  await advance(3)
  expect(monitor.conditions()[0]?.message).toContain('the x for')
  await answer(value('a', 3))
  expect([one.replica.outcome.is, codes()]).toEqual(['known', []])
})

test('subscribers with one token share a replica, which ends with the last of them', async () => {
  const replicas = new SharedReplicas(follow, silentLogger)
  const subscribe = (token: string) => replicas.subscribe({ ...query, token: () => token }, () => {})
  const [a, b, other] = [subscribe('a'), subscribe('a'), subscribe('other')]
  expect(open()).toHaveLength(2)
  await answer(value('a', 3))
  for (const { stop } of [a, a, other]) stop()
  expect([open().length, b.replica.outcome.is]).toEqual([1, 'known'])
  b.stop()
  await turn()
  expect([open().length, clock.pending]).toEqual([0, 0])
})

test('a cached value outlasts an outage, but raises a condition only while it is read', async () => {
  const cache = new ReplicaCache(follow, { countMax: 10, bytesMax: 1_000 })
  cache.read('x', () => query)
  await answer(value('a', 3))
  cache.read('never', () => ({ ...query, target: '/v1/never' }))
  await keepAnswering(noServers, 30)
  expect([cache.size, codes()]).toEqual([1, ['copy-outdated']])
  await keepAnswering(noServers, 700)
  expect([codes(), cache.read('x', () => query)]).toMatchObject([[], { last: { value: 'a' } }])
})
