import { beforeEach, expect, test } from 'vitest'
import { SessionKeeper } from '../../../src/server/leader/session-keeper.ts'
import { decodeCommand } from '../../../src/state/index.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { aCheck, aSession, Registry } from '../../state/builders.ts'
import { settle } from '../../support/settle.ts'
import { repeatOn } from '../../support/task-loop.ts'

const [first, second] = ['1', '2'].map((digit) => digit.repeat(36)) as [string, string]
let registry: Registry
let clock: ManualClock
let keeper: SessionKeeper
let isConnected: boolean

beforeEach(() => {
  registry = new Registry()
  clock = new ManualClock()
  isConnected = true
  const propose = async (bytes: Buffer): Promise<{ index: number; result: unknown }> => {
    if (!isConnected) throw new Error('no majority')
    const result = registry.write(decodeCommand(bytes))
    return { index: registry.index, result }
  }
  keeper = new SessionKeeper({ raft: { propose }, state: registry.store, clock })
  registry.register({ checks: [aCheck({ id: 'serfHealth' })] })
})

const ids = (): string[] =>
  registry.store
    .sessions()
    .run()
    .value.map(({ id }) => id)

/** What is due is written in later turns. */
async function pass(ms: number): Promise<void> {
  for (let passed = 0; passed < ms; passed += 500) {
    clock.advance(500)
    await new Promise((resume) => setImmediate(resume))
  }
}

test('a session lives for twice its TTL after it was renewed, and then ends', async () => {
  repeatOn(registry.store, clock)(keeper.task())
  registry.createSession({ id: first, ttl: '10s' })
  await pass(15_000)
  expect(keeper.renew(first)).toMatchObject(aSession({ id: first, ttl: '10s' }))
  await pass(19_500)
  expect(ids()).toEqual([first])
  await pass(1_500)
  expect(ids()).toEqual([])
  expect(keeper.renew(first)).toBeUndefined()
})

test('a session without a TTL needs no renewal', async () => {
  repeatOn(registry.store, clock)(keeper.task())
  registry.createSession({ id: first })
  registry.createSession({ id: second, ttl: '0s' })
  await pass(100_000)
  expect(ids()).toEqual([first, second])
})

test('a new leader gives every session its full time again', async () => {
  const stop = repeatOn(registry.store, clock)(keeper.task())
  registry.createSession({ id: first, ttl: '10s' })
  await pass(19_000)
  stop()
  repeatOn(registry.store, clock)(keeper.task())
  await pass(19_000)
  expect(ids()).toEqual([first])
  await pass(2_000)
  expect(ids()).toEqual([])
})

test('time during which the leader was suspended does not count, because no session could be renewed', async () => {
  repeatOn(registry.store, clock)(keeper.task())
  registry.createSession({ id: first, ttl: '10s' })
  await pass(5_000)
  const asleep = clock.nowMs() + 3_600_000
  clock.nowMs = () => asleep
  clock.advance(1_000)
  await pass(1_000)
  expect(ids()).toEqual([first])
})

test('only the leader renews and counts sessions', () => {
  registry.createSession({ id: first, ttl: '10s' })
  registry.createSession({ id: second })
  const stop = repeatOn(registry.store, clock)(keeper.task())
  expect(keeper.active).toBe(1)
  stop()
  expect(keeper.active).toBeUndefined()
  const refused = expect.objectContaining({ code: 'raft.not-leader' })
  expect(() => keeper.renew(first)).toThrow(refused)
})

test('a key stays unavailable for the lock delay of the session, and again after a change of leader', async () => {
  const stop = repeatOn(registry.store, clock)(keeper.task())
  registry.createSession({ id: first, lockDelayMs: 5_000 })
  registry.createSession({ id: second })
  registry.lock('a', 'x', { session: first })
  registry.endSession(first)
  await pass(4_500)
  expect(registry.lock('a', 'x', { session: second })).toEqual({ done: false })
  stop()
  repeatOn(registry.store, clock)(keeper.task())
  await pass(4_500)
  expect(registry.lock('a', 'x', { session: second })).toEqual({ done: false })
  await pass(1_000)
  expect(registry.lock('a', 'x', { session: second })).toEqual({ done: true })
})

test('failed writes are retried', async () => {
  repeatOn(registry.store, clock)(keeper.task())
  registry.createSession({ id: first, ttl: '10s' })
  isConnected = false
  await pass(30_000)
  expect(ids()).toEqual([first])
  isConnected = true
  await pass(5_000)
  expect(ids()).toEqual([])
})

test('hundreds that end at once take a few entries of the log', async () => {
  repeatOn(registry.store, clock)(keeper.task())
  const many = Array.from({ length: 600 }, (_, at) => String(at).padStart(36, '0'))
  for (const id of many) registry.createSession({ id, ttl: '10s' })
  const { index } = registry
  await pass(25_000)
  expect(ids()).toEqual([])
  expect(registry.index - index).toBe(3)
})

test('nothing is left running when it stops', async () => {
  const stop = repeatOn(registry.store, clock)(keeper.task())
  registry.createSession({ id: first, ttl: '10s' })
  await pass(1_000)
  stop()
  expect(clock.pending).toBe(0)
})

test('a restore restarts the TTLs, since sessions were renewed where the snapshot comes from', async () => {
  repeatOn(registry.store, clock)(keeper.task())
  registry.createSession({ id: first, ttl: '10s' })
  await pass(19_000)
  registry.restore()
  await pass(19_000)
  expect(ids()).toEqual([first])
  await pass(2_500)
  expect(ids()).toEqual([])
})

test('a server that has never led renews nothing', () => {
  expect(() => keeper.renew(first)).toThrow(expect.objectContaining({ code: 'raft.not-leader' }))
})

test('a session whose end has been proposed cannot be renewed, unless a restore brings it back', async () => {
  registry.createSession({ id: first, ttl: '1s' })
  repeatOn(registry.store, clock)(keeper.task())
  await settle()
  isConnected = false
  await pass(2_000)
  expect([ids(), keeper.renew(first)]).toEqual([[first], undefined])
  registry.restore()
  expect(keeper.renew(first)).toMatchObject({ id: first })
})

test.each([
  { ttlMs: 100, lockDelayMs: 400 },
  { ttlMs: 200, lockDelayMs: 200 },
  { ttlMs: 100, lockDelayMs: 200 },
])('sessions and lock delays end on time, also between two polls: %j', async ({ ttlMs, lockDelayMs }) => {
  registry.createSession({ lockDelayMs })
  registry.lock('a')
  registry.endSession()
  registry.createSession({ id: first, ttl: `${ttlMs}ms` })
  registry.createSession({ id: second })
  repeatOn(registry.store, clock)(keeper.task())
  for (let passedMs = 0; passedMs <= 400; passedMs += 100) {
    for (let round = 0; round < 3; round++) {
      await settle()
      clock.advance(0)
    }
    expect(ids().includes(first)).toBe(passedMs < 2 * ttlMs)
    expect(registry.lock('a', 'x', { session: second })).toEqual({ done: passedMs >= lockDelayMs })
    clock.advance(100)
  }
})

test('sessions that end in one log entry each keep their own lock delay', async () => {
  repeatOn(registry.store, clock)(keeper.task())
  registry.createSession({ id: first, lockDelayMs: 5_000 })
  registry.createSession({ id: second, lockDelayMs: 1_000 })
  registry.lock('a', 'x', { session: first })
  registry.lock('b', 'x', { session: second })
  registry.write({ type: 'end-sessions', ids: [first, second] })
  registry.createSession()
  await pass(3_000)
  expect([registry.lock('a'), registry.lock('b')]).toEqual([{ done: false }, { done: true }])
})

test('a lock delay that directly follows another on its key gets its full time', async () => {
  repeatOn(registry.store, clock)(keeper.task())
  const holdAndEnd = (id: string): void => {
    registry.createSession({ id, lockDelayMs: 5_000 })
    expect(registry.lock('a', 'x', { session: id })).toEqual({ done: true })
    registry.endSession(id)
  }
  holdAndEnd(first)
  await pass(4_000)
  registry.write({ type: 'end-lock-delays', delays: registry.store.lockDelays().run().value })
  holdAndEnd(second)
  registry.createSession()
  await pass(4_000)
  expect(registry.lock('a')).toEqual({ done: false })
})
