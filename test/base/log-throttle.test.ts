import { expect, test } from 'vitest'
import { LogThrottle, type ThrottleLimits } from '../../src/base/log-throttle.ts'
import { silentLogger } from '../../src/base/logger.ts'

function throttled(limits?: ThrottleLimits) {
  const time = { nowMs: 0 }
  const lines: unknown[] = []
  const log = { ...silentLogger, warn: (...line: unknown[]) => void lines.push(line) }
  return { time, lines, throttle: new LogThrottle(log, { nowMs: () => time.nowMs }, limits) }
}

test('a repeated line is written once a minute, and then counts its repetitions', () => {
  const { time, lines, throttle } = throttled()
  for (time.nowMs of [0, 1, 59_999, 60_000, 60_001]) throttle.warn('refused', { atMs: time.nowMs })
  throttle.warn('other', {})
  expect(lines).toEqual([
    ['refused', { atMs: 0 }],
    ['refused', { atMs: 60_000, omittedLines: 2 }],
    ['other', {}],
  ])
})

test('a flood of different lines fills one period only, and the next line counts the rest', () => {
  const { time, lines, throttle } = throttled({ periodMs: 1_000, linesMax: 2 })
  for (const from of 'abcde') throttle.warn('refused', { from }, from)
  time.nowMs = 1_000
  for (const from of 'fgh') throttle.warn('refused', { from }, from)
  expect(lines).toEqual([
    ['refused', { from: 'a' }],
    ['refused', { from: 'b' }],
    ['refused', { from: 'f', omittedLines: 3 }],
    ['refused', { from: 'g' }],
  ])
})
