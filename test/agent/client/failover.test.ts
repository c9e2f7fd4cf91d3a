/** When a client agent leaves a server that keeps requests waiting. */
import { buffer } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { LeaderProbes } from '../../../src/agent/client/leader-probes.ts'
import { ServerHealth } from '../../../src/agent/client/server-health.ts'
import { LinkLost } from '../../../src/agent/link/index.ts'
import type { ServerMember } from '../../../src/agent/membership/tags.ts'
import { failure } from '../../../src/base/failure.ts'
import { streamPath } from '../../../src/features/cache/protocol.ts'
import { apiRequest, replyOf, type ApiReply, type ApiRequest } from '../../../src/ports/request.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { clientAgent, done } from './client-agent.ts'
import { isBlocking, waitMsOf } from '../../../src/ports/blocking-query.ts'

type Fault = 'silent' | 'cut-off' | 'slow' | 'rate-limited' | 'streaming' | 'lagging'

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
      if (request.path === streamPath && request.query !== 'miss')
        return { ...done, stream: endless(request) }
      if (isBroken) asked.push({ ...request, isOwn })
      await new Promise<void>((resolve) => clock.after(roundTripMs, resolve))
      const state = isBroken && (isOwn ? fault : others)
      if (!state)
        return { ...done, hasReceipt: true, commit: hasStamps ? { cluster: 'c', position: 1 } : undefined }
      if (request.path !== probePath || state === 'silent' || state === 'streaming') return cancelled(request)
      if (state === 'lagging')
        return { ...done, headers: { 'X-Consul-Knownleader': 'true', 'X-Consul-Lastcontact': '3001' } }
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
  return { asked, send, timeOf, clock }
}

test.each([
  ['GET /v1/kv/a', 'silent'],
  ['GET /v1/kv/a?index=0', 'silent'],
  ['PUT /v1/kv/a', 'silent'],
  ['PUT /v1/session/renew/a', 'silent'],
  ['GET /v1/kv/a', 'cut-off'],
  ['PUT /v1/kv/a', 'cut-off'],
  ['GET /v1/kv/a', 'lagging'],
  ['PUT /v1/kv/a', 'lagging'],
] as const)(
  '%s leaves a server that is %s within a second, and so do later requests',
  async (line, fault) => {
    const { send, timeOf } = await cluster(fault)
    expect(await timeOf(send(line))).toBeLessThan(1_000)
    expect(await timeOf(send(line))).toBeLessThan(50)
  },
)

test.each(['PUT /v1/kv/a?dc=west', 'PUT /v1/snapshot'])(
  '%s without a stamp keeps waiting when its agent moves',
  async (line) => {
    const { asked, send, timeOf } = await cluster('silent', { hasStamps: false })
    const write = send(line)
    expect(await timeOf(send('GET /v1/kv/a'))).toBeLessThan(1_000)
    expect(await timeOf(write)).toBe(Infinity)
    expect(asked.filter(({ method }) => method === 'PUT')).toHaveLength(1)
  },
)

test.each(['slow', 'rate-limited'] as const)(
  'a server that is only %s keeps its agent, and gets few probes',
  async (fault) => {
    const { asked, send, timeOf } = await cluster(fault)
    await timeOf(Promise.any(Array.from({ length: 100 }, () => send('PUT /v1/kv/a'))))
    expect(asked.every(({ isOwn }) => isOwn)).toBe(true)
    expect(asked.length - 100).toBeLessThan(20)
  },
)

test.each([
  { own: 'streaming', others: undefined, roundTripMs: 0, running: 'stay', next: 'move' },
  { own: 'streaming', others: undefined, roundTripMs: 200, running: 'stay', next: 'stay' },
  { own: 'streaming', others: 'streaming', roundTripMs: 0, running: 'stay', next: 'stay' },
  { own: 'streaming', others: 'cut-off', roundTripMs: 0, running: 'stay', next: 'stay' },
  { own: 'streaming', others: 'lagging', roundTripMs: 0, running: 'stay', next: 'stay' },
  { own: 'lagging', others: 'lagging', roundTripMs: 0, running: 'stay', next: 'stay' },
  { own: 'lagging', others: 'cut-off', roundTripMs: 0, running: 'stay', next: 'stay' },
  { own: 'lagging', others: 'silent', roundTripMs: 0, running: 'stay', next: 'stay' },
  { own: 'silent', others: 'lagging', roundTripMs: 0, running: 'move', next: 'move' },
  { own: 'cut-off', others: 'lagging', roundTripMs: 0, running: 'move', next: 'move' },
] as const)(
  'its server is $own, the others $others, at $roundTripMs ms: running requests $running, new ones $next',
  async ({ own, running, next, ...options }) => {
    const { asked, send, timeOf } = await cluster(own, options)
    const outcome = (key: string) =>
      asked.some(({ path, isOwn }) => path.endsWith(key) && !isOwn) ? 'move' : 'stay'
    await timeOf(Promise.any(Array.from({ length: 100 }, () => send('PUT /v1/kv/running'))))
    expect(asked.filter(({ path, isOwn }) => path === probePath && isOwn).length).toBeLessThan(20)
    expect(asked.filter(({ path }) => path === probePath).length).toBeLessThan(40)
    await timeOf(send('GET /v1/kv/next'))
    expect([outcome('running'), outcome('next')]).toEqual([running, next])
  },
)

test('an agent stays if its backlog ends while it probes another server', async () => {
  let [own, isBacklogged] = ['', true]
  const { handle, clock, warnings } = clientAgent({
    servers: ['s1', 's2'],
    arrivalsFrom: (): number => clock.nowMs(),
    async ask(address, request) {
      if (address !== (own ||= address)) isBacklogged = false
      return isBacklogged ? cancelled(request) : done
    },
  })
  void handle(apiRequest('GET', '/v1/kv/large'))
  await clock.advanceUntil(() => clock.nowMs() > 10_000, 10)
  expect([isBacklogged, warnings]).toEqual([false, []])
})

test('a short backlog opens no other connection', async () => {
  const { asked, send, clock } = await cluster('streaming')
  void send('GET /v1/kv/a')
  await clock.advanceUntil(() => clock.nowMs() > 3_000, 10)
  expect(asked.every(({ isOwn }) => isOwn)).toBe(true)
})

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
  const all = [...queries, buffer(stream as AsyncIterable<Buffer>)]
  expect(await timeOf(Promise.any(all))).toBe(Infinity)
  expect(asked).toHaveLength(50)
  await timeOf(send('GET /v1/kv/a'))
  const tookMs = await timeOf(Promise.all(all))
  expect(tookMs).toBeGreaterThan(500)
  expect(tookMs).toBeLessThan(1_100)
})

test('a cache stream that has no reply yet counts as a waiting request', async () => {
  const { send, timeOf } = await cluster('silent')
  const miss = send(`GET ${streamPath}?miss`)
  expect(await timeOf(miss)).toBeLessThan(1_000)
  expect((await miss).status).toBe(200)
})

test('a write for another datacenter gets no stamp of this cluster', async () => {
  const { asked, send, timeOf } = await cluster('slow')
  await timeOf(Promise.any([send('PUT /v1/kv/a'), send('PUT /v1/kv/a?dc=dc2')]))
  expect(asked.slice(0, 2).map(({ stamp }) => stamp?.cluster)).toEqual(['c', undefined])
})

/** Servers that answer only probes. Resolves with those that got the read within five seconds. */
async function serversOfRead(hasLeader: (isAsked: boolean, probes: number) => boolean): Promise<string[]> {
  const asked: string[] = []
  let probes = 0
  const { handle, clock } = clientAgent({
    servers: ['s1', 's2'],
    async ask(address, request) {
      if (request.path === probePath)
        return { ...done, body: Buffer.from(hasLeader(address === asked.at(-1), ++probes) ? '"s1"' : '""') }
      asked.push(address)
      return cancelled(request)
    },
  })
  void handle(apiRequest('GET', '/v1/kv/a'))
  const untilMs = clock.nowMs() + 5_000
  await clock.advanceUntil(() => clock.nowMs() > untilMs, 10)
  return asked
}

test('an agent stays if its server finds the leader while another is probed', async () => {
  expect(await serversOfRead((_, probes) => probes > 1)).toHaveLength(1)
})

test('a request leaves each server only once on suspicion', async () => {
  expect(await serversOfRead((isAsked) => !isAsked)).toHaveLength(3)
})

test.each([
  { first: 'resumes', second: 'resumes', status: 200 },
  { first: 'breaks', second: 'resumes', status: 200 },
  { first: 'resumes', second: 'breaks', status: 200 },
  { first: 'breaks', second: 'breaks', status: 500 },
])(
  'a blocking query meets two stalls, of which one $first and the next $second: $status',
  async ({ first, second, status }) => {
    const held: { readonly address: string; readonly reply: PromiseWithResolvers<ApiReply> }[] = []
    let stalled: string | undefined
    const { handle, clock, lose } = clientAgent({
      servers: ['s1', 's2', 's3'],
      async ask(address, request) {
        if (!isBlocking(request)) return address === stalled ? cancelled(request) : done
        const reply = Promise.withResolvers<ApiReply>()
        return held.push({ address, reply }) < 3 ? Promise.race([reply.promise, cancelled(request)]) : done
      },
    })
    const query = handle(apiRequest('GET', '/v1/kv/a?index=7'))
    for (const [at, outcome] of [first, second].entries()) {
      const { address, reply } = held[at] as (typeof held)[number]
      stalled = address
      void handle(apiRequest('GET', '/v1/kv/a'))
      const untilMs = clock.nowMs() + 5_000
      await clock.advanceUntil(() => clock.nowMs() > untilMs, 10)
      if (outcome === 'resumes') reply.resolve(done)
      else {
        lose(address)
        reply.reject(new LinkLost(address, { unsent: false }))
      }
    }
    expect((await query).status).toBe(status)
  },
)

test('every write has its own stamp, and requests that become overdue one by one share the probes', async () => {
  const { asked, send, timeOf, clock } = await cluster('slow')
  for (let at = 1; at < 100; at++) clock.after(10 * at, () => void send('PUT /v1/kv/a'))
  await timeOf(send('PUT /v1/kv/a'))
  expect(new Set(asked.flatMap(({ stamp }) => stamp?.id ?? [])).size).toBe(100)
  expect(asked.length - 100).toBeLessThan(20)
})

test('concurrent callers share the probe of a server', async () => {
  let count = 0
  const link = { arrivalsFrom: () => 0, request: async () => (count++, done) }
  const clock = new ManualClock()
  const probes = new LeaderProbes({ link, clock, serverHealth: new ServerHealth(clock) }, 500)
  const server = { address: 's1:8300' } as ServerMember
  await Promise.all([probes.probe(server), probes.firstWithLeader([server])])
  expect(count).toBe(1)
})

test.each([
  { when: 'during its own probe', dataAtMs: 700, moves: false },
  { when: 'during the probe of the other', dataAtMs: 1_000, moves: false },
  { when: 'within eight round trips to the other', dataAtMs: 3_300, moves: false },
  { when: 'only later', dataAtMs: 3_900, moves: true },
])('data of a server begins to arrive $when, so the agent moves: $moves', async ({ dataAtMs, moves }) => {
  let own: string | undefined
  const { handle, clock, warnings } = clientAgent({
    servers: ['s1', 's2'],
    arrivalsFrom: (): number => Math.max(0, clock.nowMs() - dataAtMs),
    async ask(address, request) {
      if (address === own) return cancelled(request)
      if (own) await new Promise<void>((resolve) => clock.after(400, resolve))
      own ??= address
      return done
    },
  })
  await handle(apiRequest('GET', '/v1/kv/small'))
  void handle(apiRequest('GET', '/v1/kv/large'))
  await clock.advanceUntil(() => clock.nowMs() > 5_000, 10)
  expect(warnings).toHaveLength(Number(moves))
})

test('requests follow the usual server to its new address', async () => {
  const asked: string[] = []
  const { handle, members } = clientAgent({
    servers: ['s1'],
    ask: async (address) => (asked.push(address), done),
  })
  await handle(apiRequest('GET', '/v1/kv/a'))
  members.splice(0, 1, ...members.map((member) => ({ ...member, address: 'moved:8300' })))
  await handle(apiRequest('GET', '/v1/kv/a'))
  expect(asked).toEqual(['s1:8300', 'moved:8300'])
})

test('an agent that has returned to a server leaves it again when it falls silent again', async () => {
  let [usual, silent] = ['', '']
  const { handle, clock } = clientAgent({
    servers: ['s1', 's2'],
    async ask(address, request) {
      if (address === silent) return cancelled(request)
      if (request.path !== probePath) usual = address
      return done
    },
  })
  await handle(apiRequest('GET', '/v1/kv/a'))
  for (let move = 1; move <= 3; move++) {
    silent = usual
    const deadlineMs = clock.nowMs() + 2_000
    let status: number | undefined
    void handle(apiRequest('GET', '/v1/kv/a')).then((reply) => (status = reply.status))
    await clock.advanceUntil(() => status !== undefined || clock.nowMs() > deadlineMs, 10)
    expect(status, `move ${move}`).toBe(200)
  }
})
