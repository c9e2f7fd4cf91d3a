import { expect, test } from 'vitest'
import { logConditions } from '../../src/agent/process-conditions.ts'
import type { Condition } from '../../src/ports/conditions.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { ManualClock } from '../support/manual-clock.ts'

test('a condition is logged at most once a minute, however often it comes and goes', () => {
  const clock = new ManualClock()
  const lines: string[] = []
  const write = (sentence: string): void => void lines.push(sentence)
  let current: Condition[] = []
  const stop = logConditions({ clock, log: { ...silentLogger, warn: write, info: write } }, () => current)
  for (let seconds = 0; seconds < 100; seconds += 2) {
    current = current.length > 0 ? [] : [{ code: 'files-full', message: 'full' }]
    clock.advance(2_000)
  }
  expect(lines).toEqual(['full', 'the condition has ended', 'full', 'the condition has ended'])
  stop()
  expect(clock.pending).toBe(0)
})
