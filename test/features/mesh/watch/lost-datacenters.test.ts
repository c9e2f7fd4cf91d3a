import { afterEach, beforeEach, expect, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { unknownClusters } from '../../../../src/features/mesh/envoy/upstream.ts'
import { untilTurn } from '../../../../src/features/mesh/watch/derive.ts'
import { inFailoverOrder } from '../../../../src/features/mesh/watch/endpoints.ts'
import { createMeshWatch } from '../../../../src/features/mesh/watch/mesh-watch.ts'
import type { MeshWatch, UpstreamState } from '../../../../src/features/mesh/watch/proxy-state.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import { chainJson, FakeAgent, rowJson } from './fake-agent.ts'

let agent: FakeAgent
let clock: ManualClock
let watch: MeshWatch
let cancellation: Cancellation
let states: UpstreamState[]

const probe = '/v1/status/leader?dc=dc2'
const answer = (): void => agent.set(probe, '')
const headers = { 'X-Proconsul-Error': 'dc.unreachable' }
const fallSilent = (): void => agent.set(probe, '', { status: 500, headers })

async function pass(seconds: number): Promise<void> {
  for (let passed = 0; passed <= seconds; passed++) {
    if (passed > 0) clock.advance(1_000)
    for (let turn = 0; turn < 8; turn++) await new Promise(setImmediate).then(untilTurn)
  }
}

async function follow(...datacenters: string[]): Promise<void> {
  agent.set(
    '/v1/discovery-chain/db',
    chainJson('db', ...datacenters.map((datacenter) => ({ service: 'db', datacenter }))),
  )
  const request = { name: 'db', instances: 'connect', token: 'secret', cancellation } as const
  void (async () => {
    for await (const state of watch.watchUpstream(request)) states.push(state)
  })()
  await pass(0)
}

/** Each datacenter has one instance, with its number as the port. */
function calledPort(): number | undefined {
  const targets = inFailoverOrder([...(states.at(-1)?.targets.values() ?? [])])
  return targets.flatMap(({ endpoints }) => endpoints).find(({ isHealthy }) => isHealthy)?.port
}

async function loseFirstChoice(): Promise<void> {
  await follow('dc2', 'dc1')
  fallSilent()
  await pass(35)
}

beforeEach(() => {
  agent = new FakeAgent()
  clock = new ManualClock()
  cancellation = new Cancellation()
  states = []
  watch = createMeshWatch({ handler: agent.handler, log: silentLogger, clock })
  agent.set('/v1/health/connect/db', [rowJson(1)])
  agent.set('/v1/health/connect/db?dc=dc2', [rowJson(2)])
  answer()
})

afterEach(async () => {
  cancellation.cancel()
  await pass(0)
  expect({ queries: agent.open, timers: clock.pending }).toEqual({ queries: 0, timers: 0 })
})

test('calls leave a datacenter after 30 s without an answer, and return after 30 s of answers', async () => {
  await follow('dc2', 'dc1')
  fallSilent()
  await pass(34)
  expect(states).toHaveLength(1)
  await pass(1)
  expect(calledPort()).toBe(1)
  answer()
  await pass(34)
  expect(calledPort()).toBe(1)
  await pass(1)
  expect([calledPort(), states.length]).toEqual([2, 3])
})

test.each([403, 404])('a target that answered %i and then falls silent delays no other', async (status) => {
  const remote = '/v1/health/connect/db?dc=dc2'
  agent.set(remote, 'ACL not found', { status })
  await follow('dc2', 'dc1')
  agent.set(remote, '', { status: 500, headers })
  await pass(5)
  agent.set('/v1/health/connect/db', [rowJson(3)])
  await pass(0)
  expect(calledPort()).toBe(3)
  // A new watch shares the query that failed.
  states = []
  await follow('dc2', 'dc1')
  expect(calledPort()).toBe(3)
})

test('a datacenter that answers only now and then keeps its rank, whichever that is', async () => {
  const waver = async (mostly: () => void, sometimes: () => void): Promise<void> => {
    for (let round = 0; round < 2; round++) {
      mostly()
      await pass(25)
      sometimes()
      await pass(5)
    }
  }
  await follow('dc2', 'dc1')
  await waver(fallSilent, answer)
  expect(states).toHaveLength(1)
  fallSilent()
  await pass(35)
  await waver(answer, fallSilent)
  expect([calledPort(), states.length]).toEqual([1, 2])
})

test('an outage of the local servers moves no traffic, in either direction', async () => {
  const outage = async (): Promise<void> => {
    agent.setDown(true)
    await pass(45)
    agent.setDown(false)
  }
  await follow('dc2', 'dc1')
  await outage()
  expect(states).toHaveLength(1)
  fallSilent()
  await pass(35)
  await outage()
  expect([calledPort(), states.length]).toEqual([1, 2])
})

test('without a healthy failover, the last instances of a lost datacenter get the calls', async () => {
  await loseFirstChoice()
  agent.set('/v1/health/connect/db', [rowJson(1, 'critical')])
  await pass(0)
  expect(calledPort()).toBe(2)
})

test('a proxy that connects again does not go back to a lost datacenter', async () => {
  await loseFirstChoice()
  cancellation.cancel()
  await pass(5)
  cancellation = new Cancellation()
  states = []
  await follow('dc2', 'dc1')
  expect([calledPort(), states.length]).toEqual([1, 1])
})

test('an Envoy from before the watch loses the instances that it knows in a lost datacenter', async () => {
  agent.set('/v1/health/connect/db?dc=dc2', '', { status: 500, headers })
  await loseFirstChoice()
  expect(unknownClusters(states.at(-1) as UpstreamState)).toEqual([])
  // Without a healthy failover, it keeps them.
  agent.set('/v1/health/connect/db', [rowJson(1, 'critical')])
  await pass(0)
  expect(unknownClusters(states.at(-1) as UpstreamState)).toEqual([
    expect.stringMatching(/^failover-target~0~db.default.dc2/),
  ])
})

test.each([[['dc2']], [['dc1', 'dc2']]])('the targets %j cost no probe', async (datacenters) => {
  await follow(...datacenters)
  expect(states).toHaveLength(1)
  expect(agent.asked).not.toContain(probe)
})
