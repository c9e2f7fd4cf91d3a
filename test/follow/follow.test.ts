import { beforeEach, expect, test } from 'vitest'
import { exponentialBackoff } from '../../src/base/backoff.ts'
import { Cancellation } from '../../src/base/cancellation.ts'
import { seededRandom } from '../../src/base/random.ts'
import { createFollow, decodeJson, type Follow, type FollowRequest } from '../../src/follow/follow.ts'
import type { ApiReply, ApiRequest } from '../../src/ports/request.ts'
import { ManualClock } from '../support/manual-clock.ts'

let clock: ManualClock
let follow: Follow
/** Queries that have no reply yet, oldest first. */
let open: { request: ApiRequest; resolve: (reply: ApiReply) => void }[]

beforeEach(() => {
  clock = new ManualClock()
  open = []
  const handler = (request: ApiRequest): Promise<ApiReply> =>
    new Promise((resolve) => open.push({ request, resolve }))
  follow = createFollow({ handler, clock, random: seededRandom(1) })
})

const turn = (): Promise<void> => new Promise((resume) => setImmediate(resume))
const queries = (): string[] => open.map(({ request }) => request.query)

function start(more: Partial<FollowRequest> = {}) {
  const cancellation = new Cancellation()
  const values: unknown[] = []
  const delays: number[] = []
  const retry = {
    delayMs: exponentialBackoff({ min: 1_000, max: 8_000 }),
    onFailure: (_: Error, { delayMs }: { delayMs: number }) => void delays.push(delayMs),
  }
  const ended = (async () => {
    const request = { subject: 'x', target: () => '/v1/x', retry, cancellation, ...more }
    for await (const value of follow(request, decodeJson)) values.push(value)
  })()
  return { cancellation, values, delays, ended }
}

/** Answers all open queries. The body is the index. */
function answer(index: number | undefined, status = 200, more = {}): Promise<void> {
  const headers = { ...(index !== undefined && { 'X-Consul-Index': String(index) }), ...more }
  for (const { resolve } of open.splice(0)) resolve({ status, headers, body: Buffer.from(`${index ?? 0}`) })
  return turn()
}

async function advance(ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= 1_000) {
    clock.advance(Math.min(left, 1_000))
    await turn()
  }
}

test('each query waits from the index of the last answer, also if that is lower', async () => {
  const { values } = start({ waitMs: 500 })
  expect(queries()).toEqual([''])
  await answer(50)
  expect(queries()).toEqual(['index=50&wait=500ms'])
  await answer(7)
  expect(queries()).toEqual(['index=7&wait=500ms'])
  expect(values).toEqual([50, 7])
})

test('delays after failures grow with jitter until an answer, and the next query does not block', async () => {
  const { delays } = start()
  await answer(5)
  for (const most of [1_000, 2_000, 4_000, 8_000, 8_000]) {
    await answer(undefined, 500)
    const delayMs = delays.at(-1) as number
    expect(delayMs).toBeGreaterThanOrEqual(0.75 * most)
    expect(delayMs).toBeLessThanOrEqual(most)
    await advance(delayMs - 1)
    expect(queries()).toEqual([])
    await advance(1)
    expect(queries()).toEqual([''])
  }
  expect(delays[3]).not.toBe(delays[4])
  await answer(5)
  await answer(undefined, 500)
  expect(delays.at(-1)).toBeLessThanOrEqual(1_000)
})

test('a new token ends the delay', async () => {
  let secret = 'old'
  start({ token: () => secret, retry: { delayMs: () => 60_000, onFailure: () => {} } })
  await answer(undefined, 403)
  secret = 'new'
  await advance(1_000)
  expect(open.map(({ request }) => request.headers)).toEqual([{ 'x-consul-token': 'new' }])
})

test('without a rule for retries, a failure ends the loop', async () => {
  const request = { subject: 'x', target: () => '/v1/x', cancellation: new Cancellation() }
  const first = follow(request, decodeJson)[Symbol.asyncIterator]().next()
  void answer(9, 500)
  await expect(first).rejects.toThrow('9')
})

test('a caller with a known index gets no older answer of a server without a leader', async () => {
  const { values } = start({ knownIndex: () => 50 })
  await answer(7, 200, { 'X-Consul-Knownleader': 'false' })
  expect(queries()).toEqual(['index=50'])
  await answer(8, 200, { 'X-Consul-Knownleader': 'true' })
  expect(values).toEqual([8])
})

test('with a known index too, the query after a failure does not block', async () => {
  start({ knownIndex: () => 50 })
  await answer(undefined, 500)
  await advance(1_000)
  expect(queries()).toEqual([''])
  await answer(7, 200, { 'X-Consul-Knownleader': 'false' })
  expect(queries()).toEqual(['index=50'])
})

test('an endpoint without an index is polled', async () => {
  start()
  await answer(undefined)
  await advance(9_000)
  expect(queries()).toEqual([])
  await advance(1_000)
  expect(queries()).toEqual([''])
})

test('equal requests share a waiting query, but not their first one, nor with another token', async () => {
  const callers = ['a', 'a', 'b'].map((secret) => start({ token: () => secret }))
  expect(open).toHaveLength(3)
  await answer(5)
  expect(open.map(({ request }) => request.headers['x-consul-token'])).toEqual(['a', 'b'])
  await answer(6)
  expect(open).toHaveLength(2)
  for (const { values } of callers) expect(values).toEqual([5, 6])
})

test('a shared query ends with its last caller', async () => {
  const [one, two] = [start(), start()]
  await answer(5)
  one.cancellation.cancel()
  await one.ended
  expect(open[0]?.request.cancellation.cancelled).toBe(false)
  await answer(6)
  two.cancellation.cancel()
  await two.ended
  expect(open[0]?.request.cancellation.cancelled).toBe(true)
  expect([one.values, two.values]).toEqual([[5], [5, 6]])
})

test('cancelling during a delay leaves no timer', async () => {
  const { cancellation, ended } = start()
  await answer(undefined, 500)
  cancellation.cancel()
  await ended
  expect([clock.pending, open.length]).toEqual([0, 0])
})
