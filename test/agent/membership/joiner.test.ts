import { expect, onTestFinished, test } from 'vitest'
import { lostDatacenters } from '../../../src/agent/membership/join-cluster.ts'
import {
  Joiner,
  rejoinStaggerMs,
  type JoinerParts,
  type Missing,
} from '../../../src/agent/membership/joiner.ts'
import { silentLogger, type Logger } from '../../../src/base/logger.ts'
import { seededRandom } from '../../../src/base/random.ts'
import type { Joining } from '../../../src/config/joining.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { FakePool, serverMember } from '../../server/fake-pool.ts'

function joining(settings: Partial<Joining> = {}, parts: Partial<JoinerParts> = {}, refusal?: Error) {
  const lan = Object.assign(new FakePool(serverMember('a', 'dc1'), serverMember('b', 'dc1')), { refusal })
  const clock = new ManualClock()
  const reasons: unknown[] = []
  const fatal: Error[] = []
  const note: Logger['warn'] = (_, fields) => void reasons.push(fields?.['reason'])
  const log = { ...silentLogger, warn: note, error: note }
  const joiner = new Joiner(
    { pool: lan.pool, isComplete: () => true, clock, log, giveUp: (error) => fatal.push(error), ...parts },
    { retryJoin: ['servers.example'], retryIntervalMs: 30_000, retryMax: 0, ...settings },
  )
  const missing: Missing[] = []
  joiner.add(() => missing)
  const stop = joiner.start()
  onTestFinished(() => {
    stop()
    expect(clock.pending).toBe(0)
  })
  const joinsWithin = async (ms: number): Promise<string[]> => {
    const untilMs = clock.nowMs() + ms
    await clock.advanceUntil(() => clock.nowMs() >= untilMs, 250)
    return lan.orders.splice(0)
  }
  return { lan, joiner, missing, reasons, fatal, joinsWithin }
}

test('an agent tries the configured addresses at its start, and then only while somebody is missing', async () => {
  const { lan, missing, fatal, joinsWithin } = joining({ retryMax: 1 })
  expect(await joinsWithin(70_000)).toEqual(['join servers.example'])
  lan.refusal = new Error('nobody is there yet')
  missing.push({ name: 'a server' })
  lan.tell('failed', serverMember('b', 'dc1', { status: 'failed' }))
  expect(await joinsWithin(3_000)).toHaveLength(3)
  missing.pop()
  expect([await joinsWithin(70_000), fatal]).toEqual([[], []])
})

test('a loss without an event is noticed within the interval, and a second loss is tried at once', async () => {
  const { joiner, missing, joinsWithin } = joining()
  await joinsWithin(1_000)
  missing.push({ name: 'west' })
  expect(await joinsWithin(30_000)).toContain('join servers.example')
  await joinsWithin(40_000)
  missing.push({ name: 'north' }, { name: 'c', address: 'c:8302' })
  joiner.update()
  expect((await joinsWithin(250)).toSorted()).toEqual(['join c:8302', 'join servers.example'])
})

test('an agent gives up after retry_max attempts, unless it has met some of the others', async () => {
  const alone = joining({ retryMax: 2 }, {}, new Error('refused'))
  expect(await alone.joinsWithin(70_000)).toHaveLength(2)
  expect(alone.fatal).toMatchObject([{ code: 'agent.cannot-start' }])
  const { lan, fatal, joinsWithin } = joining({ retryMax: 2 }, { isComplete: () => false })
  await joinsWithin(250)
  lan.refusal = new Error('its host is restarted')
  expect([(await joinsWithin(6_000)).length, fatal]).toEqual([3, []])
})

test('an agent that cannot join logs the reason once, and again when it changes', async () => {
  const { lan, reasons, joinsWithin } = joining({}, {}, new Error('it has no address'))
  await joinsWithin(10_000)
  lan.refusal = new Error('it does not answer')
  await joinsWithin(70_000)
  expect(reasons).toEqual(['it has no address', 'it does not answer'])
})

test('agents found in a cloud are joined, and a search that fails is logged once', async () => {
  const retryJoin = ['provider=aws tag_key=a tag_value=b', 'provider=k8s']
  const findAll: JoinerParts['findAll'] = async (given, failed) => {
    expect(given).toEqual(retryJoin)
    failed('aws: throttled')
    return ['10.0.0.1:9301']
  }
  const { reasons, joinsWithin } = joining({ retryJoin }, { findAll, isComplete: () => false })
  expect(await joinsWithin(3_000)).toEqual(Array(3).fill('join 10.0.0.1:9301'))
  expect(reasons).toEqual(['aws: throttled'])
})

test('a datacenter is lost while none of its servers is alive, and all are while probes fail', () => {
  const others = (['alive', 'failed', 'left', 'missing'] as const).map((status) => ({ name: 'dc', status }))
  expect(lostDatacenters(others, false).map(({ name }) => name)).toEqual([
    'dc (failed)',
    'dc (left)',
    'dc (missing)',
  ])
  expect(lostDatacenters(others, true)).toHaveLength(4)
})

test('a large pool rejoins about five times a second, and a small one without delay', () => {
  const random = seededRandom(1)
  for (const size of [500, 5_000]) {
    const early = Array.from({ length: size }, () => rejoinStaggerMs(size, random)).filter(
      (ms) => ms < 30_000,
    )
    expect(Math.abs(early.length / 30 - 5)).toBeLessThan(1.5)
  }
  expect(rejoinStaggerMs(32, random)).toBe(0)
})

test('the join at the start is not staggered, and a long delay ends when the pool shrinks', async () => {
  let delayMs = 900_000
  const { joiner, missing, joinsWithin } = joining({}, { staggerMs: () => delayMs })
  expect(await joinsWithin(250)).toHaveLength(1)
  missing.push({ name: 'a server' })
  joiner.update()
  expect(await joinsWithin(50_000)).toEqual([])
  delayMs = 5_000
  expect(await joinsWithin(16_000)).toHaveLength(1)
})
