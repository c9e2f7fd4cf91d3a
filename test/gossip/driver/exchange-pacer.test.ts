import { expect, test } from 'vitest'
import { ExchangePacer, type ExchangeSize } from '../../../src/gossip/driver/exchange-pacer.ts'
import { ManualClock } from '../../support/manual-clock.ts'

function pacing() {
  const clock = new ManualClock()
  const pacer = new ExchangePacer(clock)
  const started: string[] = []
  const add = (size: ExchangeSize, takesMs: number) => {
    const task = () => {
      started.push(`${size} at ${Math.round(clock.nowMs())}`)
      clock.advance(takesMs)
    }
    pacer.run(size, task)
    return task
  }
  return { clock, pacer, started, add }
}

test('a few cheap exchanges never wait', () => {
  const { started, add } = pacing()
  for (let count = 0; count < 20; count++) add('short', 1)
  expect(started).toHaveLength(20)
})

test('costly exchanges leave a third of the time, starting agents go first, and abandoned ones cost nothing', () => {
  const { clock, pacer, started, add } = pacing()
  add('long', 100)
  pacer.cancel(add('long', 100))
  add('long', 100)
  add('short', 60)
  clock.advance(10_000)
  expect(started).toEqual(['long at 0', 'short at 150', 'long at 240'])
})

test('a suspension during an exchange hardly delays the next', () => {
  const { clock, started, add } = pacing()
  add('short', 60_000)
  add('short', 1)
  clock.advance(1_000)
  expect(started).toEqual(['short at 0', 'short at 60500'])
})
