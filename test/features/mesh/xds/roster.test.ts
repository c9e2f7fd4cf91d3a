import { expect, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { failure } from '../../../../src/base/failure.ts'
import { closure } from '../../../../src/features/mesh/entries/unapplied.ts'
import { proxyConditions } from '../../../../src/features/mesh/xds/status/conditions.ts'
import type { ProxyStatus } from '../../../../src/features/mesh/xds/status/proxy-status.ts'
import { gapMsMax, holdMs, Reports } from '../../../../src/features/mesh/xds/status/reports.ts'
import {
  graceMs,
  lostMax,
  Roster,
  silenceMsMax,
  waitingMsMax,
} from '../../../../src/features/mesh/xds/status/roster.ts'
import type { Caller } from '../../../../src/ports/access.ts'
import { ManualClock } from '../../../support/manual-clock.ts'

const hourMs = 3_600_000
const [closed, refused, deregistered] = (['closed', 'refused', 'deregistered'] as const).map((cause) => ({
  cause,
  reason: cause,
})) as [Ending, Ending, Ending]
type Ending = Parameters<Roster['noteEnd']>[1]

function world() {
  const clock = new ManualClock()
  const wallNowMs = (): number => clock.nowMs()
  const connected = new Set<ProxyStatus>()
  const registered = new Set(['db-proxy'])
  const tokens = new Set(['secret'])
  const of = (token: string): Caller => {
    if (!tokens.has(token)) throw failure('access.unknown-token')
    const allows = (_: string, __: string, name: string): boolean => name === 'db'
    return { accessorId: 'db', authorizer: { id: 'db', allows, allowsAllBelow: () => false } }
  }
  const reports: Reports = new Reports({
    callers: { of },
    clock,
    wallNowMs,
    onEnd: (status, ending) => roster.noteEnd(status, ending),
  })
  const roster = new Roster({
    connected: () => [...connected, ...reports.statuses()],
    serviceOf: (id) => (registered.has(id) ? 'db' : undefined),
    hasNativeInstance: (service) => registered.has(service),
    wallNowMs,
  })
  const proxy = (changes: Partial<ProxyStatus> = {}, id = 'db-proxy', userAgent = 'envoy'): ProxyStatus => ({
    node: { id, userAgent, version: '' },
    dialect: 'delta',
    startMs: wallNowMs(),
    tokenHash: 'own',
    isIdentified: true,
    isAuthorized: true,
    service: 'db',
    isServer: false,
    isConfigured: true,
    isResumed: false,
    validUntilMs: wallNowMs() + hourMs,
    problem: undefined,
    missing: [],
    heldBack: [],
    closed: [],
    rejection: undefined,
    outdated: undefined,
    refused: undefined,
    ...changes,
  })
  const waiting = (changes: Partial<ProxyStatus> = {}, id?: string): ProxyStatus =>
    proxy({ isAuthorized: false, isConfigured: false, service: '', ...changes }, id)
  /** The states, and after them the conditions. */
  const seen = (): string[] => [
    ...roster.rows().map(({ state }) => state),
    ...proxyConditions(roster.rows()).map(({ code }) => code),
  ]
  return { clock, connected, registered, tokens, reports, roster, proxy, waiting, seen }
}

test('a registered proxy that is gone raises a condition after a while, until its certificate has expired', () => {
  const { roster, proxy, clock, seen } = world()
  roster.noteEnd(proxy(), closed)
  expect(seen()).toEqual(['disconnected'])
  clock.advance(graceMs)
  expect(seen()).toEqual(['disconnected', 'proxy-disconnected'])
  clock.advance(hourMs)
  expect(seen()).toEqual([])
})

test('a proxy that returns, or that is stopped and deregistered in either order, is forgotten', () => {
  const { roster, proxy, waiting, connected, registered, seen } = world()
  roster.noteEnd(proxy(), refused)
  connected.add(proxy())
  expect(seen()).toEqual(['following'])
  connected.clear()
  roster.noteEnd(proxy(), closed)
  registered.clear()
  expect(seen()).toEqual([])
  roster.noteEnd(proxy(), deregistered)
  expect(seen()).toEqual(['deregistered'])
  roster.noteEnd(waiting(), closed)
  expect(seen()).toEqual([])
})

test('a refused Envoy is listed beside its successor until it is silent, and raises a condition if it tries again', () => {
  const { roster, proxy, waiting, connected, clock, seen } = world()
  roster.noteEnd(proxy(), refused)
  const successor = proxy({ tokenHash: 'new' })
  connected.add(successor)
  expect(seen()).toEqual(['refused', 'following'])
  clock.advance(silenceMsMax.envoy / 2)
  roster.noteEnd(waiting(), refused)
  expect(seen()).toEqual(['refused', 'following', 'proxy-refused'])
  roster.noteEnd(successor, closed)
  clock.advance(silenceMsMax.envoy / 2)
  expect(seen()).toEqual(['refused', 'following', 'proxy-refused'])
  clock.advance(silenceMsMax.envoy / 2)
  expect(seen()).toEqual(['following'])
})

test('a deregistered proxy raises a condition only if it keeps running', () => {
  const { roster, proxy, waiting, connected, registered, clock, seen } = world()
  registered.clear()
  roster.noteEnd(proxy(), deregistered)
  clock.advance(silenceMsMax.envoy)
  expect(seen()).toEqual([])
  roster.noteEnd(proxy(), deregistered)
  connected.add(waiting())
  clock.advance(graceMs)
  expect(seen()).toEqual(['deregistered', 'proxy-deregistered'])
})

test('after a restart of the agent, a proxy that waits too long raises a condition, unless anybody could be it', () => {
  const { waiting, connected, clock, seen } = world()
  connected.add(waiting({ isIdentified: false, isResumed: true })).add(waiting({}, 'not-yet-registered'))
  clock.advance(graceMs)
  expect(seen()).toEqual(['waiting', 'waiting'])
  connected.clear()
  connected.add(waiting()).add(waiting({ isResumed: true }, 'removed'))
  clock.advance(Math.max(graceMs, waitingMsMax))
  expect(seen()).toEqual(['waiting', 'deregistered', 'proxy-outdated', 'proxy-deregistered'])
})

test('after a restart of the agent, a deregistered Envoy still has its service', () => {
  const { waiting, connected, roster } = world()
  const node = { id: 'removed', cluster: 'web', userAgent: 'envoy', version: '' }
  connected.add(waiting({ isResumed: true, node }))
  expect(roster.rows()).toMatchObject([{ state: 'deregistered', status: { service: 'web' } }])
})

test("a stranger's refused streams raise nothing at first, and take no place of a real proxy", () => {
  const { roster, proxy, waiting, seen } = world()
  for (const id of ['db-proxy', 'db-proxy', 'other'])
    roster.noteEnd(waiting({ tokenHash: 'foreign' }, id), refused)
  expect(seen()).toEqual(['refused'])
  roster.noteEnd(proxy(), { ...refused, reason: 'real' })
  roster.noteEnd(waiting({ tokenHash: 'foreign' }), refused)
  for (let at = 0; at < lostMax + 10; at++) roster.noteEnd(proxy({}, `program-${at}`, 'gRPC Go'), refused)
  expect(roster.rows()).toHaveLength(lostMax)
  expect(proxyConditions(roster.rows())).toMatchObject([
    { message: expect.stringMatching(/"db-proxy".*real/) },
  ])
})

test('after a restart of the agent, a registered proxy that keeps being refused raises a condition, until one follows', () => {
  const { roster, proxy, waiting, connected, clock, seen } = world()
  roster.noteEnd(waiting(), refused)
  clock.advance(waitingMsMax)
  expect(seen()).toEqual(['refused'])
  roster.noteEnd(waiting(), refused)
  expect(seen()).toEqual(['refused', 'proxy-refused'])
  connected.add(proxy({ tokenHash: 'new' }))
  roster.noteEnd(waiting(), refused)
  expect(seen()).toEqual(['following'])
})

test('so does a gRPC server of a native service that is refused, or never gets its listener', () => {
  const { roster, proxy, connected, registered, clock, seen } = world()
  const unserved = { isServer: true, isAuthorized: false, isConfigured: false }
  const tryTwice = (service: string): void => {
    roster.noteEnd(proxy({ ...unserved, service }, 'any', 'gRPC Go'), refused)
    clock.advance(waitingMsMax)
    roster.noteEnd(proxy({ ...unserved, service }, 'any', 'gRPC Go'), refused)
  }
  registered.add('db')
  tryTwice('unregistered')
  expect(seen()).toEqual([])
  tryTwice('db')
  expect(seen()).toEqual(['refused', 'proxy-refused'])
  connected.add(proxy({ isServer: true, tokenHash: 'new' }, 'db-grpc', 'gRPC Go'))
  expect(seen()).toEqual(['following'])
  connected.clear()
  connected.add(proxy(unserved, 'db-grpc', 'gRPC Go'))
  connected.add(proxy({ ...unserved, isServer: false, isResumed: true }, 'grpc', 'gRPC Go'))
  clock.advance(graceMs)
  expect(proxyConditions(roster.rows())).toEqual([
    { code: 'proxy-outdated', message: expect.stringMatching(/"db-grpc".*cannot be read; [^.]*$/) },
  ])
})

test('so does a built-in proxy whose token was deleted before the agent restarted', async () => {
  const { reports, clock, seen } = world()
  const base = { instance: 'one', proxyId: 'db-proxy', service: 'db', version: '', refusal: '' }
  const report = { ...base, validUntilMs: hourMs, missing: [], heldBack: [] }
  for (const pauseMs of [0, waitingMsMax]) {
    clock.advance(pauseMs)
    await expect(reports.take(report, 'deleted', new Cancellation())).rejects.toThrow('ACL not found')
  }
  expect(seen()).toEqual(['refused', 'proxy-refused'])
})

test('of gRPC programs, only a registered server is missed, and a refused one until it stops trying', () => {
  const { roster, proxy, registered, clock, seen } = world()
  roster.noteEnd(proxy({}, 'grpc', 'gRPC Go'), closed)
  roster.noteEnd(proxy({ isServer: true }, 'db-grpc', 'gRPC Go'), closed)
  roster.noteEnd(proxy({}, 'grpc', 'gRPC Go'), refused)
  expect(seen()).toEqual(['refused', 'proxy-refused'])
  clock.advance(silenceMsMax.grpc)
  registered.add('db')
  roster.noteEnd(proxy({ isServer: true }, 'db-grpc', 'gRPC Go'), closed)
  expect(seen()).toEqual(['disconnected'])
})

test('a built-in proxy follows while it reports, and only one that was accepted can report a refusal', async () => {
  const { reports, tokens, clock, seen } = world()
  const base = { instance: 'one', proxyId: 'db-proxy', service: 'db', version: '', refusal: '' }
  const report = { ...base, validUntilMs: clock.nowMs() + hourMs, missing: [], heldBack: [] }
  const send = async (changes: object = {}, cancellation = new Cancellation()): Promise<void> => {
    await Promise.race([
      reports.take({ ...report, ...changes }, 'secret', cancellation),
      new Promise(setImmediate),
    ])
  }
  await expect(send({ service: 'web' })).rejects.toThrow('service:write')
  await send()
  expect(seen()).toEqual(['following'])
  await send({ heldBack: [{ service: 'cache', reason: 'no such datacenter' }] })
  expect(seen()).toEqual(['outdated', 'proxy-outdated'])
  clock.advance(holdMs + gapMsMax)
  expect(seen()).toEqual(['disconnected'])
  await send()
  tokens.clear()
  await expect(send({ instance: 'two' })).rejects.toThrow('ACL not found')
  const connection = new Cancellation()
  await send({}, connection)
  expect(seen()).toEqual(['refused', 'proxy-refused'])
  connection.cancel()
  expect(seen()).toEqual(['disconnected'])
})

test('a proxy that refuses calls for an extension raises a condition, although it is in sync', () => {
  const { proxy } = world()
  const conditionsWith = (...missing: string[]) =>
    proxyConditions([
      {
        status: proxy({ missing }),
        isConnected: true,
        state: 'following',
        problem: undefined,
        raisesCondition: false,
      },
    ])
  expect(conditionsWith('cannot read the instances of "db"')).toEqual([])
  expect(conditionsWith(closure('to "db"', 'the Envoy extension builtin/lua'))).toEqual([
    { code: 'proxy-closed', message: expect.stringMatching(/"db-proxy".*builtin\/lua/) },
  ])
})
