/** Three servers of the east, each with its router, and one server in the west. */
import { beforeEach, describe, expect, test } from 'vitest'
import { LinkLost, type AgentLink } from '../../src/agent/link/index.ts'
import type { ServerMember } from '../../src/agent/membership/tags.ts'
import { failure } from '../../src/base/failure.ts'
import { waitMsOf } from '../../src/ports/blocking-query.ts'
import { apiRequest, replyOf, type ApiReply, type ApiRequest } from '../../src/ports/request.ts'
import type { ClassifiedHandler, RetryPolicy } from '../../src/ports/route.ts'
import { DatacenterRouter } from '../../src/server/datacenter-router.ts'
import { Detours } from '../../src/server/detours.ts'
import { Reachability } from '../../src/server/reachability.ts'
import { ManualClock } from '../support/manual-clock.ts'
import { classify } from '../support/routes.ts'

/**
 * `rejects`: a firewall refuses the new connection of the probes, and silences the open one.
 * `breaks`: the request arrives, but the connection breaks before the reply.
 * `holds`: the server has no leader for 5 s, and then executes the request.
 * `lags`: every answer takes 2 s.
 * `stops`: the server has answered a probe, but refuses the request.
 */
type Fault = 'refuses' | 'drops' | 'rejects' | 'breaks' | 'holds' | 'lags' | 'stops'
type Name = 'a' | 'b' | 'c'

const unreachable = 'Remote DC has no server currently reachable'
const probePath = '/v1/status/leader'
const text = (body: string): ApiReply => ({ status: 200, headers: {}, body: Buffer.from(body) })

let clock: ManualClock
/** By path, such as `a>west`. */
let faults: Record<string, Fault>
/** The paths that requests other than probes were sent on. */
let paths: string[]
let arrived: ApiRequest[]
let members: ServerMember[]
let aliveInWest: { address: string }[]
let east: Record<Name, ReturnType<typeof server>>

function linkOf(from: string, ifRejected: Fault): AgentLink {
  const hangUps = new Set<() => void>()
  async function request(address: string, sent: ApiRequest): Promise<ApiReply> {
    const given = faults[`${from}>${address}`]
    const fault = given === 'rejects' ? ifRejected : given
    const isProbe = sent.path === probePath
    if (!isProbe) paths.push(`${from}>${address}`)
    if (fault === 'refuses' || (fault === 'stops' && !isProbe)) throw new LinkLost(address, { unsent: true })
    if (fault === 'drops')
      return new Promise((resolve, reject) => {
        hangUps.add(() => reject(new LinkLost(address, { unsent: false })))
        sent.cancellation.onCancel(() => resolve(replyOf(failure('api.cancelled'))))
      })
    if (fault === 'stops') return text('"leader"')
    if (fault === 'holds' && isProbe) return text('""')
    if (address === 'west' && !isProbe) arrived.push(sent)
    if (fault === 'holds') await new Promise<void>((resolve) => clock.after(5_000, resolve))
    if (fault === 'lags') await new Promise<void>((resolve) => clock.after(2_000, resolve))
    const commit = { cluster: 'w', position: 1 }
    const reply =
      address === 'west' ? { ...text('west'), commit } : await east[address as Name].handle(classify(sent))
    if (fault === 'breaks') throw new LinkLost(address, { unsent: false })
    return reply
  }
  return { request, hangUp: () => hangUps.forEach((end) => end()) } as unknown as AgentLink
}

function server(nodeName: string): { router: DatacenterRouter; detours: Detours; handle: ClassifiedHandler } {
  const [link, probes] = [linkOf(nodeName, 'drops'), linkOf(nodeName, 'refuses')]
  const reachability = new Reachability({ link, probes, clock })
  const hasOwnPath = (name: string) => reachability.recover(aliveInWest as ServerMember[], name)
  const detours = new Detours({ nodeName, servers: () => members, hasOwnPath, probes, clock })
  const clusters = () => [{ id: 'w', servers: nodeName === 'a' ? aliveInWest : [{ address: 'west' }] }]
  const router = new DatacenterRouter({
    datacenters: { clusters, noteAnswer: () => {} } as never,
    link,
    reachability,
    detours,
    clock,
    defaultWaitMs: 300_000,
    elsewhere: ({ scope }) => scope.datacenter,
    isLocalToken: (secret) => secret === 'local',
    isCaughtUp: () => true,
  })
  return { router, detours, handle: router.around(async () => text('east')) }
}

beforeEach(() => {
  clock = new ManualClock()
  faults = {}
  paths = []
  arrived = []
  aliveInWest = [{ address: 'west' }]
  members = ['a', 'b', 'c'].map((id) => ({ id, node: id, address: id, formatLevel: 11 }) as ServerMember)
  east = { a: server('a'), b: server('b'), c: server('c') }
})

/** Like the server's own requests, this one does not name its datacenter. */
async function send(request = classify(apiRequest('GET', '/v1/kv/k'))): Promise<string> {
  let reply: ApiReply | undefined
  void east.a.router.send('west', request).then((each) => (reply = each))
  await clock.advanceUntil(() => reply !== undefined)
  return (reply as ApiReply).body.toString()
}

function write(retry: RetryPolicy): Promise<string> {
  const request = classify(apiRequest('PUT', '/v1/kv/k'))
  return send({ ...request, route: { ...request.route, retry } })
}

async function pass(ms: number): Promise<void> {
  const untilMs = clock.nowMs() + ms
  await clock.advanceUntil(() => clock.nowMs() >= untilMs, 100)
}

test.each([
  ['refuses connections', () => (faults['a>west'] = 'refuses'), 500],
  ['drops packets', () => (faults['a>west'] = 'drops'), 3_500],
  ['rejects packets', () => (faults['a>west'] = 'rejects'), 3_500],
  ['is given up by its gossip', () => (aliveInWest = []), 500],
])('a server whose path %s uses that of a neighbour, and remembers it', async (_, cut, limitMs) => {
  cut()
  faults['b>west'] = 'drops'
  expect(await send()).toBe('west')
  expect(clock.nowMs()).toBeLessThanOrEqual(limitMs)
  await pass(60_000)
  paths = []
  expect(await write('never')).toBe('west')
  expect(paths).toEqual(['a>c', 'c>west'])
  expect(east.a.router.isUnreachable('west')).toBe(false)
})

test('a server keeps its own path if that is only slow', async () => {
  faults['a>west'] = 'lags'
  expect([await send(), await send()]).toEqual(['west', 'west'])
  expect(paths).toEqual(['a>west', 'a>west'])
})

test('a condition names both servers while the detour lasts', async () => {
  faults['a>west'] = 'drops'
  await send()
  expect(east.a.detours.conditions()).toEqual([])
  await pass(8_000)
  const message = expect.stringContaining('server a reaches datacenter west only through b;')
  expect(east.a.detours.conditions()).toEqual([{ code: 'datacenter-detour', message }])

  faults = {}
  await pass(8_000)
  paths = []
  await send()
  expect([paths, east.a.detours.conditions()]).toEqual([['a>west'], []])
  await pass(1_000)
  expect(clock.pending).toBe(0)
})

test('the west gets what the server itself would have sent, and the rest of the wait', async () => {
  faults['a>west'] = 'drops'
  const request = apiRequest('GET', '/v1/kv/k?index=1&wait=60s')
  await send(classify({ ...request, headers: { 'x-consul-token': 'local' } }))
  expect(arrived.map(({ headers }) => headers)).toEqual([
    { 'x-proconsul-routed': '1', 'x-proconsul-omissions': '1' },
  ])
  expect(waitMsOf(arrived[0] as ApiRequest)).toBeLessThanOrEqual(57_000)
})

test('if the whole datacenter is down, requests do not circle, and later ones fail no slower', async () => {
  faults = { 'a>west': 'drops', 'b>west': 'drops', 'c>west': 'drops' }
  expect(await send()).toBe(unreachable)
  // A DNS resolver waits 5 s, and a prepared query must still ask the next datacenter.
  expect(clock.nowMs()).toBeLessThanOrEqual(4_100)
  await pass(1_000)
  const beganAtMs = clock.nowMs()
  expect(await send()).toBe(unreachable)
  expect(clock.nowMs() - beganAtMs).toBeLessThanOrEqual(3_100)
  expect([paths, east.a.detours.conditions()]).toEqual([['a>west'], []])
})

test.each([
  ['b>west', 'refuses'],
  ['a>b', 'refuses'],
  ['a>b', 'breaks'],
] as const)('when the path %s %s too, a read takes the other neighbour', async (path, fault) => {
  faults['a>west'] = 'refuses'
  await send()
  faults[path] = fault
  expect(await send()).toBe('west')
  expect(paths.slice(-2)).toEqual(['a>c', 'c>west'])
  expect(paths).not.toContain('b>c')
})

test('a write that a server without a leader still holds takes no detour', async () => {
  aliveInWest.push({ address: 'west-2' })
  await send()
  faults = { 'a>west': 'holds', 'a>west-2': 'stops' }
  expect(await write('stamped')).toBe('west')
  expect(paths.slice(1)).toEqual(['a>west', 'a>west-2'])
})

test('a write that the neighbour may have delivered takes no third path', async () => {
  faults['a>west'] = 'refuses'
  await send()
  faults['b>west'] = 'breaks'
  expect(await send(classify(apiRequest('PUT', '/v1/session/renew/a')))).toBe(unreachable)
})

test('an upload that cannot be read again takes no detour', async () => {
  faults['a>west'] = 'refuses'
  await send()
  faults['a>b'] = 'refuses'
  const stream = { isSpent: true, async *[Symbol.asyncIterator]() {} }
  paths = []
  await send(classify({ ...apiRequest('PUT', '/v1/snapshot'), stream }))
  expect(paths).toEqual(['a>b'])
})

describe.each(['stamped', 'always', 'after-loss', 'never'] as const)(
  'a write with the policy %s',
  (retry) => {
    // The reply lets the server stamp its writes.
    beforeEach(async () => expect(await send()).toBe('west'))

    test('takes the detour if it was never sent', async () => {
      faults['a>west'] = 'refuses'
      expect(await write(retry)).toBe('west')
      expect(arrived.filter(({ method }) => method === 'PUT')).toHaveLength(1)
    })

    test.each([
      ['its own path', [], 'a>west'],
      ['the path to the neighbour', ['a>west'], 'a>b'],
      ["the neighbour's path", ['a>west'], 'b>west'],
    ])('is not repeated if %s breaks after it has arrived', async (_, refusing, breaking) => {
      for (const path of refusing) faults[path] = 'refuses'
      await send()
      faults[breaking] = 'breaks'
      expect(await write(retry)).not.toBe('west')
      expect(arrived.filter(({ method }) => method === 'PUT')).toHaveLength(1)
    })
  },
)
