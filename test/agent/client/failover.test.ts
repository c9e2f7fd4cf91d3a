/** When a client agent leaves a server that keeps requests waiting. */
import { expect, test } from 'vitest'
import { failure } from '../../../src/base/failure.ts'
import { streamPath } from '../../../src/features/cache/protocol.ts'
import { apiRequest, replyOf, type ApiReply, type ApiRequest } from '../../../src/ports/request.ts'
import { clientAgent, done } from './client-agent.ts'
import { waitMsOf } from '../../../src/ports/blocking-query.ts'

type Fault = 'silent' | 'cut-off' | 'slow' | 'rate-limited' | 'streaming'

const probePath = '/v1/status/leader'
const cancelled = ({ cancellation }: ApiRequest) =>
  new Promise<ApiReply>((resolve) => cancellation.onCancel(() => resolve(replyOf(failure('api.cancelled')))))

async function* endless(request: ApiRequest) {
  yield done.body
  await cancelled(request)
  throw failure('api.cancelled')
}

/** An agent that has used one server, which then gets this fault. */
async function cluster(
  fault: Fault,
  { roundTripMs = 0, hasStamps = true, others = undefined as Fault | undefined } = {},
) {
  const asked: (ApiRequest & { isOwn: boolean })[] = []
  let own: string | undefined
  let isBroken = false
  const { handle, clock } = clientAgent({
    servers: ['s1', 's2', 's3'],
    arrivalsFrom: (): number => (fault === 'streaming' ? clock.nowMs() : 0),
    async ask(address, request) {
      const isOwn = address === (own ??= address)
      if (request.path === streamPath) return { ...done, stream: endless(request) }
      if (isBroken) asked.push({ ...request, isOwn })
      await new Promise<void>((resolve) => clock.after(roundTripMs, resolve))
      const state = isBroken && (isOwn ? fault : others)
      if (!state)
        return { ...done, hasReceipt: true, commit: hasStamps ? { cluster: 'c', position: 1 } : undefined }
      if (request.path !== probePath || state === 'silent' || state === 'streaming') return cancelled(request)
      if (state === 'rate-limited') return { ...done, status: 429 }
      return { ...done, body: Buffer.from(state === 'cut-off' ? '""' : '"s1:8300"') }
    },
  })
  const timeOf = async (work: Promise<unknown>): Promise<number> => {
    const beganMs = clock.nowMs()
    let tookMs = Infinity
    void work.then(() => (tookMs = clock.nowMs() - beganMs))
    await clock.advanceUntil(() => tookMs < Infinity || clock.nowMs() > beganMs + 6_000, 10)
    return tookMs
  }
  const send = (line: string) => handle(apiRequest(...(line.split(' ') as [string, string])))
  await timeOf(send('GET /v1/kv/a'))
  isBroken = true
  return { asked, send, timeOf }
}

test.each([
  ['GET /v1/kv/a', 'silent'],
  ['GET /v1/kv/a?index=0', 'silent'],
  ['PUT /v1/kv/a', 'silent'],
  ['PUT /v1/session/renew/a', 'silent'],
  ['GET /v1/kv/a', 'cut-off'],
  ['PUT /v1/kv/a', 'cut-off'],
] as const)(
  '%s leaves a server that is %s within a second, and so do later requests',
  async (line, fault) => {
    const { send, timeOf } = await cluster(fault)
    expect(await timeOf(send(line))).toBeLessThan(1_000)
    expect(await timeOf(send(line))).toBeLessThan(50)
  },
)

test.each(['PUT /v1/kv/a', 'PUT /v1/snapshot'])(
  '%s without a stamp keeps waiting when its agent moves',
  async (line) => {
    const { asked, send, timeOf } = await cluster('silent', { hasStamps: false })
    const write = send(line)
    expect(await timeOf(send('GET /v1/kv/a'))).toBeLessThan(1_000)
    expect(await timeOf(write)).toBe(Infinity)
    expect(asked.filter(({ method }) => method === 'PUT')).toHaveLength(1)
  },
)

test.each(['slow', 'rate-limited', 'streaming'] as const)(
  'a server that is only %s keeps its agent, and gets few probes',
  async (fault) => {
    const { asked, send, timeOf } = await cluster(fault)
    await timeOf(Promise.any(Array.from({ length: 100 }, () => send('PUT /v1/kv/a'))))
    expect(asked.every(({ isOwn }) => isOwn)).toBe(true)
    expect(asked.length - 100).toBeLessThan(20)
  },
)

test('a blocking query waits on the next server only for the rest of its time', async () => {
  const { asked, send, timeOf } = await cluster('silent')
  const query = send('GET /v1/kv/a?index=7&wait=5s')
  const tookMs = await timeOf(Promise.all([query, send('GET /v1/kv/a')]))
  expect(waitMsOf(asked.at(-1) as ApiRequest)).toBeCloseTo(5_000 - tookMs, -2)
})

test('a distant server is not mistaken for a silent one', async () => {
  const { asked, send, timeOf } = await cluster('slow', { roundTripMs: 600 })
  await timeOf(send('GET /v1/kv/a'))
  expect(asked.every(({ isOwn }) => isOwn)).toBe(true)
})

test('a request stays where it is while no other server has a leader', async () => {
  const { asked, send, timeOf } = await cluster('cut-off', { others: 'cut-off' })
  await timeOf(send('PUT /v1/kv/a'))
  expect(asked.filter(({ path }) => path !== probePath)).toHaveLength(1)
  expect(asked.length).toBeLessThan(20)
})

test('blocking queries and cache streams cause no move, but follow one over a second', async () => {
  const { asked, send, timeOf } = await cluster('silent')
  const { stream } = await send(`GET ${streamPath}`)
  const queries = Array.from({ length: 50 }, () => send('GET /v1/kv/a?index=7'))
  const all = [...queries, Array.fromAsync(stream as AsyncIterable<Buffer>)]
  expect(await timeOf(Promise.any(all))).toBe(Infinity)
  expect(asked).toHaveLength(50)
  await timeOf(send('GET /v1/kv/a'))
  const tookMs = await timeOf(Promise.all(all))
  expect(tookMs).toBeGreaterThan(500)
  expect(tookMs).toBeLessThan(1_100)
})
