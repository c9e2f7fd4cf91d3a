import { afterEach, beforeEach, expect, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { defaultPolicyHeader } from '../../../../src/features/mesh/intentions/intention.ts'
import { untilTurn } from '../../../../src/features/mesh/watch/derive.ts'
import { createMeshWatch } from '../../../../src/features/mesh/watch/mesh-watch.ts'
import type { ProxyState } from '../../../../src/features/mesh/watch/proxy-state.ts'
import { retentionMs, WatchCache } from '../../../../src/features/mesh/xds/watch-cache.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import { chainJson, FakeAgent, rowJson, trustDomain } from '../watch/fake-agent.ts'

const [leafPath, registrationPath] = ['/v1/agent/connect/ca/leaf/web', '/v1/agent/service/proxy']
let agent: FakeAgent
let clock: ManualClock
let kept: WatchCache
let rights: Map<string | undefined, string>

function setIntentions(...sources: readonly string[]): void {
  const web = sources.map((SourceName) => ({ SourceName, DestinationName: 'web', Action: 'deny' }))
  const headers = { [defaultPolicyHeader]: 'allow' }
  agent.set('/v1/connect/intentions/match?by=destination&name=web', { web }, { headers })
}

async function settle(): Promise<void> {
  for (let turn = 0; turn < 12; turn++) await new Promise(setImmediate).then(untilTurn)
}

/** A stream from its start to its end. `meanwhile` runs when it has all that it gets. */
async function stream(token = 'secret', meanwhile = (): unknown => undefined) {
  const cancellation = new Cancellation()
  const seen = { states: [] as ProxyState[], error: undefined as unknown, requests: 0 }
  const askedBefore = agent.asked.length
  const read = async (): Promise<void> => {
    for await (const state of kept.watchProxy({ proxy: 'proxy', token, cancellation }))
      seen.states.push(state)
  }
  const reading = read().catch((error: unknown) => (seen.error = error))
  await settle()
  seen.requests = agent.asked.length - askedBefore
  await meanwhile()
  await settle()
  cancellation.cancel()
  await reading
  await settle()
  return seen
}

beforeEach(() => {
  agent = new FakeAgent()
  clock = new ManualClock()
  rights = new Map([
    ['secret', 'all'],
    ['other', 'all'],
  ])
  const watch = createMeshWatch({ handler: agent.handler, log: silentLogger, clock })
  kept = new WatchCache({ watch, clock, rightsOf: async (token) => rights.get(token) })
  agent.set('/v1/agent/connect/ca/roots', { TrustDomain: trustDomain, Roots: [{ ID: 'a' }] })
  for (const entry of ['mesh/mesh', 'proxy-defaults/global'])
    agent.set(`/v1/config/${entry}`, '', { status: 404 })
  agent.set(leafPath, { Service: 'web' })
  setIntentions()
  agent.set('/v1/discovery-chain/db', chainJson('db', { service: 'db' }))
  agent.set('/v1/health/connect/db', [rowJson(1)])
  const Proxy = { DestinationServiceName: 'web', Upstreams: [{ DestinationName: 'db', LocalBindPort: 9000 }] }
  const names = { ID: 'proxy', Service: 'proxy', Kind: 'connect-proxy', Datacenter: 'dc1' }
  agent.set(registrationPath, { ...names, Address: '', Port: 1, Proxy })
})

afterEach(async () => {
  kept.stop()
  await settle()
  expect({ queries: agent.open, timers: clock.pending }).toEqual({ queries: 0, timers: 0 })
})

test('a proxy that starts again gets the same state without a request, and then its changes', async () => {
  const first = await stream()
  const second = await stream('secret', () => setIntentions('thief'))
  expect(second.requests).toBe(0)
  expect(second.states[0]).toBe(first.states[0])
  expect(second.states[1]).toMatchObject({ intentions: { list: [{ sourceName: 'thief' }] } })
})

test('its first state has what changed while it was away', async () => {
  await stream()
  setIntentions('thief')
  await settle()
  expect((await stream()).states).toMatchObject([{ intentions: { list: [{ sourceName: 'thief' }] } }])
})

test('a watch ends a minute after its last stream, and not while one reads it', async () => {
  await stream()
  clock.advance(retentionMs - 1)
  await settle()
  await stream('secret', () => clock.advance(retentionMs))
  clock.advance(retentionMs - 1)
  await settle()
  expect(agent.open).toBeGreaterThan(0)
  clock.advance(1)
  await settle()
  expect(agent.open).toBe(0)
})

test.each([
  ['another token', 'other', () => {}],
  ['the token with other rights', 'secret', () => rights.set('secret', 'fewer')],
  ['a token that is gone, or whose rights are unknown,', 'secret', () => rights.delete('secret')],
])('%s gets nothing of a kept watch, and must read the key itself', async (_, token, change) => {
  await stream()
  change()
  // The blocking query of the kept watch does not notice this.
  agent.set(leafPath, 'Permission denied', { status: 403, isSilent: true })
  expect(await stream(token)).toMatchObject({ states: [], error: { reason: 'denied' } })
})

test('a stream that is refused leaves the kept watch to its owner', async () => {
  await stream()
  agent.set(leafPath, 'Permission denied', { status: 403, isSilent: true })
  await stream('stranger')
  expect(await stream()).toMatchObject({ requests: 0, states: [{ kind: 'connect-proxy' }] })
})

test('nothing is kept for a token whose rights were unknown', async () => {
  rights.delete('secret')
  expect((await stream()).states).toHaveLength(1)
  expect(agent.open).toBe(0)
})

test('a kept watch ends with the registration, and the next stream waits for a new one', async () => {
  await stream()
  agent.set(registrationPath, 'unknown service', { status: 404 })
  await settle()
  expect(agent.open).toBe(0)
  expect(await stream()).toMatchObject({ states: [], error: undefined })
})

test('a stream on a kept watch learns of its deregistration', async () => {
  await stream()
  const second = await stream('secret', () => agent.set(registrationPath, 'unknown service', { status: 404 }))
  expect(second.error).toMatchObject({ reason: 'deregistered' })
})

test('a watch that lacks an upstream is not kept, so a restart tries everything again', async () => {
  agent.set('/v1/discovery-chain/db', 'Permission denied', { status: 403 })
  expect((await stream()).states).toMatchObject([{ problems: [expect.stringContaining('db')] }])
  expect(agent.open).toBe(0)
})

test('two streams of one proxy have a watch each, and one of them is kept', async () => {
  await stream()
  const alone = agent.open
  const outer = await stream('secret', async () => {
    expect((await stream()).states).toHaveLength(1)
    setIntentions('thief')
  })
  expect(outer.states).toHaveLength(2)
  expect(agent.open).toBe(alone)
})

test('a stream that ends after the stop leaves nothing', async () => {
  await stream('secret', () => kept.stop())
  expect(agent.open).toBe(0)
})

test('nothing is kept for a program that describes itself instead of naming a registered proxy', async () => {
  const [{ registration }] = (await stream()).states as [ProxyState]
  clock.advance(retentionMs)
  const states = kept.watchProxy({ proxy: registration, token: 'secret', cancellation: new Cancellation() })
  expect((await states.next()).value).toMatchObject({ kind: 'connect-proxy' })
  await states.return(undefined)
  await settle()
  expect(agent.open).toBe(0)
})
