import { beforeEach, expect, test } from 'vitest'
import { LinkLost, type AgentLink } from '../../src/agent/link/index.ts'
import type { DatacenterDirectory } from '../../src/agent/membership/datacenter-directory.ts'
import { type ApiReply, type ApiRequest, apiRequest, replyOf } from '../../src/ports/request.ts'
import { DatacenterRouter } from '../../src/server/datacenter-router.ts'
import { Reachability } from '../../src/server/reachability.ts'
import type { Commit, Stamp } from '../../src/ports/stamp.ts'
import { failure } from '../../src/base/failure.ts'
import { waitMsOf } from '../../src/ports/blocking-query.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { classify } from '../support/routes.ts'

const text = (body: string): ApiReply => ({ status: 200, headers: {}, body: Buffer.from(body) })
const noDetours = {
  via: () => undefined,
  ask: async () => undefined,
  find: async () => undefined,
  forget: () => {},
}

/** How the servers of dc2 break; those that are not here answer with their name. */
let lost: Map<string, { readonly unsent: boolean }>
/** Servers that take requests, and say nothing. */
let silent: Set<string>
/** A server that is cut off from its leader. */
let leaderless: string | undefined
/** A server that has a leader, but an old state. */
let lagging: string | undefined
/** Undefined while dc2 is below format level 6. */
let commit: Commit | undefined
let stamps: Stamp[]
let asked: string[]
let lastHeaders: ApiRequest['headers']
/** Servers of another cluster that has the same name. */
let namesakes: string[]
let noted: string[]
let isCaughtUp: boolean
let isOpening: boolean
let clock: ManualClock
let router: DatacenterRouter
let handler: ReturnType<DatacenterRouter['around']>

/** Answers as the tests say; `take` learns who was asked. */
function fakeLink(take: (address: string, headers: ApiRequest['headers']) => void): AgentLink {
  const waiting = new Map<string, Set<() => void>>()
  return {
    async request(address: string, { cancellation, headers, stamp }: ApiRequest) {
      if (stamp) stamps.push(stamp)
      take(address, headers)
      if (silent.has(address)) {
        const hungUp = Promise.withResolvers<ApiReply>()
        const end = (): void => hungUp.reject(new LinkLost(address, { unsent: false }))
        waiting.set(address, (waiting.get(address) ?? new Set()).add(end))
        cancellation.onCancel(() => hungUp.resolve(replyOf(failure('api.cancelled'))))
        return hungUp.promise
      }
      const loss = lost.get(address)
      if (loss) throw new LinkLost(address, loss)
      const old = { 'X-Consul-Knownleader': 'true', 'X-Consul-Lastcontact': '8000' }
      if (lagging === address) return { ...text(address), headers: old }
      return leaderless === address
        ? replyOf(failure('raft.no-leader'))
        : { ...text(address), commit, hasReceipt: stamp !== undefined }
    },
    hangUp: (address: string) => waiting.get(address)?.forEach((end) => end()),
  } as unknown as AgentLink
}

beforeEach(() => {
  lost = new Map()
  silent = new Set()
  leaderless = lagging = commit = undefined
  stamps = []
  asked = []
  namesakes = []
  noted = []
  isCaughtUp = true
  isOpening = false
  clock = new ManualClock()
  const servers = (...addresses: string[]) => addresses.map((address) => ({ address }))
  const link = fakeLink((address, headers) => {
    asked.push(address)
    lastHeaders = headers
  })
  router = new DatacenterRouter({
    datacenters: {
      get isOpening() {
        return isOpening
      },
      clusters: (name: string) =>
        name === 'dc2' && !isOpening
          ? [
              { id: 'old', servers: servers('near', 'far') },
              { id: 'new', servers: servers(...namesakes) },
            ]
          : undefined,
      noteAnswer: (...words: string[]) => void noted.push(words.join(' ')),
    } as unknown as DatacenterDirectory,
    link,
    reachability: new Reachability({ link, probes: fakeLink(() => {}), clock }),
    clock,
    detours: noDetours,
    defaultWaitMs: 300_000,
    elsewhere: ({ query }) => query || undefined,
    isLocalToken: (secret) => secret === 'local',
    isCaughtUp: () => isCaughtUp,
  })
  handler = router.around(async () => text('here'))
})

async function ask(line: string, headers = {}): Promise<string> {
  const [method = '', target = ''] = line.split(' ')
  return (await handler(classify({ ...apiRequest(method, target), headers }))).body.toString()
}

/** The same, while time passes. */
async function askPatiently(line: string): Promise<string> {
  let answer: string | undefined
  void ask(line).then((body) => (answer = body))
  await clock.advanceUntil(() => answer !== undefined)
  return answer as string
}

test('the nearest server in the other datacenter is used', async () => {
  expect(await ask('GET /a')).toBe('here')
  expect(await ask('GET /a?dc2')).toBe('near')
  expect(await ask('GET /a?dc3')).toBe('No path to datacenter')
})

test('a server that has not caught up does not deny that a datacenter exists', async () => {
  isCaughtUp = false
  expect(await ask('GET /a?dc2')).toBe('near')
  expect(await ask('GET /a?dc3')).toBe('Remote DC has no server currently reachable')
})

test('a starting server waits for its gossip, and never denies a datacenter before that', async () => {
  isOpening = true
  expect(await askPatiently('GET /a?dc2')).toBe('Remote DC has no server currently reachable')
  clock.after(1_000, () => (isOpening = false))
  expect(await askPatiently('GET /a?dc2')).toBe('near')
})

test('a request is routed between datacenters once', async () => {
  expect(await ask('GET /a?dc2', { 'x-proconsul-routed': '1' })).toBe('No path to datacenter')
  expect(asked).toEqual([])
})

test('a local token does not leave its datacenter, so the request is anonymous there', async () => {
  await ask('GET /v1/health/service/db?dc2', { 'x-consul-token': 'local' })
  expect(lastHeaders).toEqual({ 'x-proconsul-routed': '1' })
})

test('a local token is told of hidden keys in another datacenter, but a caller without a token is not', async () => {
  await ask('GET /v1/kv/config/?dc2', { 'x-consul-token': 'local' })
  expect(lastHeaders).toEqual({ 'x-proconsul-routed': '1', 'x-proconsul-omissions': '1' })
  await ask('GET /v1/kv/config/?dc2')
  expect(lastHeaders).toEqual({ 'x-proconsul-routed': '1' })
})

test.each(['GET /v1/internal/acl/rights', 'GET /v1/acl/token/self', 'POST /v1/acl/logout'])(
  '%s never takes a local token for the anonymous one',
  async (line) => {
    await ask(`${line}?dc2`, { 'x-consul-token': 'local' })
    expect(lastHeaders).toHaveProperty('x-consul-token', 'local')
  },
)

test('another datacenter is not expected to be the cluster of this one', async () => {
  await ask('GET /a?dc2', { 'x-proconsul-cluster': 'ours', 'x-consul-token': 'secret' })
  expect(lastHeaders).toEqual({ 'x-proconsul-routed': '1', 'x-consul-token': 'secret' })
})

test('a lost server is replaced by the next one, and tried last for a while', async () => {
  lost.set('near', { unsent: false })
  expect(await ask('GET /a?dc2')).toBe('far')
  expect(await ask('GET /a?dc2')).toBe('far')
  expect(asked).toEqual(['near', 'far', 'far'])
  lost.delete('near')
  clock.advance(60_000)
  expect(await ask('GET /a?dc2')).toBe('near')
})

test('a write is sent to another server only if the first never had it', async () => {
  lost.set('near', { unsent: true })
  expect(await ask('PUT /a?dc2')).toBe('far')
  lost.set('far', { unsent: false })
  expect(await ask('PUT /a?dc2')).toMatch(/^connection to server far was lost \(EOF\).*may or may not/)
  expect(asked).toEqual(['near', 'far', 'far'])
})

test('a server that cannot reach its leader costs one request', async () => {
  leaderless = 'near'
  expect(await ask('GET /a?dc2')).toBe('No cluster leader')
  expect(await ask('GET /a?dc2')).toBe('far')
})

test('a server that lags behind its leader gives one old answer', async () => {
  lagging = 'near'
  expect([await ask('GET /a?dc2'), await ask('GET /a?dc2')]).toEqual(['near', 'far'])
})

test('a datacenter without a server that answers is known, and unreachable', async () => {
  lost.set('near', { unsent: true }).set('far', { unsent: true })
  expect(await ask('GET /a?dc2')).toBe('Remote DC has no server currently reachable')
})

test('when a server stops responding, its pending reads go to the next one', async () => {
  silent.add('near')
  expect(await askPatiently('GET /a?dc2')).toBe('far')
  expect(await ask('GET /a?dc2')).toBe('far')
  expect(asked).toEqual(['near', 'far', 'far'])
})

test('an unresponsive server is detected, even if all callers give up early', async () => {
  silent.add('near')
  const impatient = async (): Promise<string> => {
    const request = classify(apiRequest('GET', '/a?dc2'))
    let answer: string | undefined
    void handler(request).then(({ body }) => (answer = body.toString()))
    const untilMs = clock.nowMs() + 400
    await clock.advanceUntil(() => answer !== undefined || clock.nowMs() >= untilMs, 50)
    request.cancellation.cancel()
    await clock.advanceUntil(() => answer !== undefined, 0)
    return answer as string
  }
  const answers: string[] = []
  while (answers.length < 20) answers.push(await impatient())
  expect(answers.at(-1)).toBe('far')
  // Nobody had answered before.
  expect(noted[0]).toBe('dc2 old old')
  expect(noted).toHaveLength(answers.filter((answer) => answer === 'far').length)
})

test('a server that is there may take its time', async () => {
  const answer = Promise.withResolvers<ApiReply>()
  const link = {
    request: (address: string, { path }: ApiRequest) =>
      path === '/a' ? answer.promise : Promise.reject(new LinkLost(address, { unsent: true })),
    hangUp: () => expect.unreachable('it answered every call'),
  } as unknown as AgentLink
  // Before it stops, it refuses whatever is new.
  const isStopping = (): boolean => clock.nowMs() > 500_000
  const probes = fakeLink((address) => isStopping() && lost.set(address, { unsent: true }))
  const reachability = new Reachability({ link, probes, clock })
  const datacenters = {
    clusters: () => [{ id: 'old', servers: [{ address: 'near' }] }],
    noteAnswer: () => {},
  } as unknown as DatacenterDirectory
  const patient = new DatacenterRouter({
    datacenters,
    link,
    reachability,
    clock,
    detours: noDetours,
    defaultWaitMs: 300_000,
    isLocalToken: () => false,
    isCaughtUp: () => true,
    elsewhere: () => 'dc2',
  })
  const reply = patient.send('dc2', classify(apiRequest('GET', '/a?index=1')))
  const untilMs = clock.nowMs() + 600_000
  await clock.advanceUntil(() => clock.nowMs() >= untilMs, 1_000)
  answer.resolve(text('news'))
  expect((await reply).body.toString()).toBe('news')
  expect(clock.pending).toBeLessThanOrEqual(1)
})

test('a write that a silent server has may have been carried out, and no other gets it', async () => {
  silent.add('near').add('far')
  expect(await askPatiently('PUT /a?dc2')).toMatch(
    /^connection to server near was lost \(EOF\).*may or may not/,
  )
  // By now it is known that nobody is there, so the next write is not sent at all.
  expect(router.isUnreachable('dc2')).toBe(true)
  expect(await askPatiently('PUT /a?dc2')).toBe('Remote DC has no server currently reachable')
  expect(asked).toEqual(['near'])

  silent.clear()
  clock.advance(1_000)
  expect(await askPatiently('PUT /a?dc2')).toBe('near')
  expect(router.isUnreachable('dc2')).toBe(false)
})

test('another cluster with the same name is only used if no server of the first is reachable', async () => {
  namesakes = ['other']
  expect(await ask('GET /a?dc2')).toBe('near')
  lost.set('near', { unsent: true })
  expect(await ask('GET /a?dc2')).toBe('far')
  leaderless = 'far'
  expect(await ask('GET /a?dc2')).toBe('No cluster leader')
  expect(noted).toEqual(['dc2 old old', 'dc2 old old'])
  lost.set('far', { unsent: true })
  expect(await ask('GET /a?dc2')).toBe('other')
  expect(noted.at(-1)).toBe('dc2 new old')
})

test('the retry of a write with a stamp of this datacenter is not sent to another', async () => {
  const write = classify(apiRequest('PUT', '/v1/acl/token'))
  const stamp = { id: 'a', cluster: 'ours', position: 1, isRetry: true, withdrawn: [] }
  expect(await router.send('dc2', { ...write, stamp })).toEqual(replyOf(failure('raft.stamp-refused')))
  expect(asked).toEqual([])
  expect((await router.send('dc2', { ...write, stamp: { ...stamp, isRetry: false } })).status).toBe(200)
})

const localStamp = { id: 'local', cluster: 'ours', position: 90, isRetry: false, withdrawn: [] }
const writeWith = (stamp: Stamp | undefined) =>
  router.send('dc2', classify({ ...apiRequest('PUT', '/v1/acl/token'), stamp }))

test.each([undefined, localStamp])(
  'a write with the stamp %j gets one for the other cluster, and outlasts a server there',
  async (stamp) => {
    commit = { cluster: 'theirs', position: 7 }
    await ask('GET /a?dc2')
    lost.set('near', { unsent: false })
    expect((await writeWith(stamp)).body.toString()).toBe('far')
    expect(stamps).toEqual(
      [false, true].map((isRetry) => ({ ...commit, id: stamps[0]?.id, isRetry, withdrawn: [] })),
    )
  },
)

const routerWith = (link: AgentLink, probes: AgentLink) =>
  new DatacenterRouter({
    datacenters: {
      clusters: () => [{ id: 'old', servers: [{ address: 'near' }, { address: 'far' }] }],
    } as never,
    link,
    reachability: new Reachability({ link, probes, clock }),
    clock,
    detours: noDetours,
    defaultWaitMs: 300_000,
    isLocalToken: () => false,
    isCaughtUp: () => true,
    elsewhere: () => 'dc2',
  })

test('a blocking query leaves each server that is cut off within 3 s, and keeps its deadline', async () => {
  const held: { address: string; endsAtMs: number }[] = []
  const link = {
    request(address: string, request: ApiRequest) {
      held.push({ address, endsAtMs: clock.nowMs() + (waitMsOf(request) ?? 300_000) })
      return new Promise((resolve) =>
        request.cancellation.onCancel(() => resolve(replyOf(failure('api.cancelled')))),
      )
    },
  } as AgentLink
  const probes = { request: async (address: string) => text(address === leaderless ? '""' : '"leader"') }
  void routerWith(link, probes as never).send('dc2', classify(apiRequest('GET', '/v1/kv/a?index=1')))
  for (const [atMs, cutOff, next] of [
    [20_000, 'near', 'far'],
    [60_000, 'far', 'near'],
  ] as const) {
    await clock.advanceUntil(() => clock.nowMs() >= atMs, 500)
    leaderless = cutOff
    await clock.advanceUntil(() => clock.nowMs() >= atMs + 3_000, 500)
    expect(held.at(-1)).toEqual({ address: next, endsAtMs: 300_000 })
  }
})

test('a blocking query that breaks every connection fails once its wait is over', async () => {
  const request = async (address: string) => {
    if (asked.push(address) < 10) await new Promise<void>((resolve) => clock.after(16_000, resolve))
    throw new LinkLost(address, { unsent: false })
  }
  handler = routerWith(
    { request } as never,
    fakeLink(() => {}),
  ).around(async () => text('here'))
  expect(await askPatiently('GET /a?index=1&wait=10s')).toContain('no server currently reachable')
  expect(asked).toEqual(['near', 'far'])
})
