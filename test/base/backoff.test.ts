import { expect, test } from 'vitest'
import { exponentialBackoff } from '../../src/base/backoff.ts'

test('delays double up to the maximum, and stay there however long the failures last', () => {
  const delayMs = exponentialBackoff({ min: 100, max: 500 })
  expect([1, 2, 3, 4, 5_000].map((failures) => delayMs(failures))).toEqual([100, 200, 400, 500, 500])
})

test('jitter shortens a delay by at most its share, also at the maximum', () => {
  const delayMs = exponentialBackoff({ min: 100, max: 400, jitter: 0.25 })
  expect([0, 0.5, 1].map((drawn) => delayMs(9, { next: () => drawn }))).toEqual([300, 350, 400])
})
