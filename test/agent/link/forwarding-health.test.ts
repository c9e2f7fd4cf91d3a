import { expect, test } from 'vitest'
import { ForwardingHealth } from '../../../src/agent/link/index.ts'
import { ManualClock } from '../../support/manual-clock.ts'

function failing(count: number, everyMs: number, waitedMs = 5_000) {
  const clock = new ManualClock()
  const health = new ForwardingHealth(clock)
  for (let at = 0; at < count; at++) {
    clock.advance(everyMs)
    health.noteFailure('s1:8300', clock.nowMs() - waitedMs)
  }
  return { health, clock }
}

test('connections that keep stalling raise a condition, which ends 30 s after the last', () => {
  const { health, clock } = failing(3, 13_000)
  expect(health.conditions()).toEqual([
    { code: 'forwarding-fails', message: expect.stringContaining('s1:8300') },
  ])
  clock.advance(30_001)
  expect(health.conditions()).toEqual([])
})

test('one broken connection, rare failures and impatient callers raise none', () => {
  for (const { health } of [failing(1_000, 13), failing(10, 60_000), failing(100, 1_000, 50)])
    expect(health.conditions()).toEqual([])
})
