import { expect, test } from 'vitest'
import { Ticker } from '../../../src/raft/driver/ticker.ts'
import { ManualClock } from '../../support/manual-clock.ts'

const tickMs = 25

/** It has ticked once, and sleeps until 500 ms. */
function sleeping() {
  const clock = new ManualClock()
  const ticks: number[] = []
  const ticker = new Ticker(clock, tickMs, () => ticks.push(clock.nowMs()))
  clock.advance(tickMs)
  ticker.sleepUntil(500)
  ticks.length = 0
  return { clock, ticker, ticks }
}

test('an earlier deadline shortens a sleep', () => {
  const { clock, ticker, ticks } = sleeping()
  ticker.sleepUntil(490)
  clock.advance(475)
  expect(ticks).toEqual([490])
})

test('work that outlasts a tick is followed by another tick before the next sleep', () => {
  const { clock, ticker, ticks } = sleeping()
  ticker.stayAwake()
  clock.advance(tickMs)
  ticker.stayAwake()
  ticker.sleepUntil(500)
  clock.advance(tickMs)
  expect(ticks).toEqual([50, 75])
})
