import { expect, test } from 'vitest'
import { Keepalive } from '../../../src/agent/link/keepalive.ts'
import { linkLimits } from '../../../src/agent/link/limits.ts'
import { expectBetween } from '../../support/between.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { settle } from '../../support/settle.ts'

/** A connection on which data arrives every `everyMs`, if at all. */
function connection({ everyMs = Infinity, streams = Number(everyMs < Infinity) } = {}) {
  const clock = new ManualClock()
  const state = {
    pings: 0,
    unanswered: 0,
    receives: true,
    sends: true,
    canPing: true,
    endedAtMs: Infinity,
    answer() {},
  }
  const keepalive = new Keepalive({
    clock,
    limits: linkLimits,
    load: () => ({ unanswered: state.unanswered, streams }),
    ping(onAnswer) {
      state.pings++
      state.answer = onAnswer
      if (state.receives && state.sends) clock.after(1, onAnswer)
      return state.canPing
    },
    onTimeout: () => (state.endedAtMs = clock.nowMs()),
  })
  keepalive.start()
  const arrive = () => {
    if (state.receives) keepalive.noteData()
    clock.after(everyMs, arrive)
  }
  clock.after(everyMs, arrive)
  const pass = async (ms: number) => {
    for (let leftMs = ms; leftMs > 0; leftMs -= 100) {
      clock.advance(100)
      await settle()
    }
  }
  /** The time from now until the connection is given up. */
  const timeToEnd = async () => {
    const sinceMs = clock.nowMs()
    await pass(14_000)
    return state.endedAtMs - sinceMs
  }
  return { keepalive, clock, state, pass, timeToEnd }
}

test.each([900, 2_700])('confirmations every %d ms need no pings', async (everyMs) => {
  const { state, pass } = connection({ everyMs })
  await pass(60_000)
  expect(state).toMatchObject({ pings: 0, endedAtMs: Infinity })
})

test.each([
  ['an idle connection', {}],
  ['one with only ordinary replies', { everyMs: 100, streams: 0 }],
  ['one with a silent stream', { streams: 1 }],
])('%s is pinged every three seconds, and given up 10 to 13 s after its server froze', async (_, traffic) => {
  const { state, pass, timeToEnd } = connection(traffic)
  await pass(31_000)
  expect(state.pings).toBe(10)
  state.receives = false
  expectBetween(await timeToEnd(), 10_000, 13_000)
})

test.each([0, 400, 800, 1_500, 2_900])(
  'a server that stops confirming is given up after 10 to 11 s: phase %d',
  async (ms) => {
    const { state, pass, timeToEnd } = connection({ everyMs: 900 })
    await pass(9_000 + ms)
    state.receives = false
    expectBetween(await timeToEnd(), 10_000, 11_100)
  },
)

test('a request that is stuck on its way ends the connection, although confirmations arrive', async () => {
  const { keepalive, state, pass, timeToEnd } = connection({ everyMs: 900 })
  await pass(10_000)
  Object.assign(state, { sends: false, unanswered: 1 })
  keepalive.noteSent()
  expectBetween(await timeToEnd(), 10_000, 13_100)
})

test('so does a stuck request that was cancelled', async () => {
  const { keepalive, state, pass, timeToEnd } = connection({ everyMs: 900 })
  await pass(10_000)
  state.sends = false
  keepalive.noteAbandoned()
  expect(await timeToEnd()).toBeLessThanOrEqual(13_100)
})

test('a blocking query needs one ping, and an answered request none', async () => {
  const { keepalive, state, pass } = connection({ everyMs: 900 })
  keepalive.noteSent()
  await pass(10_000)
  expect(state.pings).toBe(0)
  state.unanswered = 1
  keepalive.noteSent()
  await pass(60_000)
  expect(state.pings).toBe(1)
})

test('after a pause, the keepalive reads the socket before it gives up', async () => {
  const { clock, state } = connection()
  // All timers that fell due during the pause run before the answer is read.
  state.receives = false
  clock.advance(linkLimits.pingMs + linkLimits.pingTimeoutMs)
  state.answer()
  await settle()
  expect(state).toMatchObject({ pings: 1, endedAtMs: Infinity })
})

test('a stopped keepalive leaves no timer, even if an answer comes late', async () => {
  const { keepalive, clock, state } = connection()
  clock.advance(3_000)
  keepalive.stop()
  clock.advance(1)
  expect([state.pings, clock.pending]).toEqual([1, 1]) // That of the data, which never arrives.
})

test('a ping that cannot be sent does not end the connection', async () => {
  const { state, pass } = connection()
  Object.assign(state, { sends: false, canPing: false })
  await pass(30_000)
  expect(state).toMatchObject({ pings: 10, endedAtMs: Infinity })
})

test.each([1, 0])('a keepalive that is stopped %d ms before its timeout reports none', async (earlyMs) => {
  const { keepalive, clock, state } = connection()
  state.receives = false
  clock.advance(linkLimits.pingMs + linkLimits.pingTimeoutMs - earlyMs)
  keepalive.stop()
  await settle()
  expect([state.endedAtMs, clock.pending]).toEqual([Infinity, 1])
})

test('an answered ping leaves only the timer of the next check', () => {
  const { clock, state } = connection()
  clock.advance(linkLimits.pingMs + 1)
  expect([state.pings, clock.pending]).toEqual([1, 2])
})
