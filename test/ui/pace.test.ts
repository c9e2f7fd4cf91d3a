/** How soon the web page asks again after an answer. */
import { join } from 'node:path'
import { expect, test } from 'vitest'

const module = join(import.meta.dirname, '../../ui/parts/pace.ts')
const { Pace } = (await import(module)) as {
  Pace: new () => { pause: (now: number, period: number) => number }
}

test('answers after a quiet time are not delayed, and those of a long burst are spread', () => {
  const pace = new Pace()
  const pauses = [1_000, 1_010, 1_020, 1_030, 1_110].map((now) => pace.pause(now, 100))
  expect(pauses).toEqual([0, 0, 0, 70, 90])
  expect(pace.pause(9_000, 100)).toBe(0)
})
