import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { withConstant } from '../../bench/bundles.ts'
import { plateauOf } from '../../bench/soak/plateau.ts'
import { shortenedConstants } from '../../bench/soak/shortened.ts'

test.each(shortenedConstants)('the soak can shorten %s: %s', (file, name, value) => {
  const source = readFileSync(join(import.meta.dirname, '../../src', file), 'utf8')
  expect(withConstant(source, [file, name, value])).toMatch(new RegExp(`${name}( =|:) ${value}[,\\n]`))
})

test('a plateau may follow growth and have peaks, but steady growth and missing samples are none', () => {
  const isFlat = (...samples: number[]): boolean => plateauOf(samples, { share: 0.05, amount: 0 }).isFlat
  expect(isFlat(10, 20, 30, 40, 40, 41, 41, 90, 41)).toBe(true)
  expect(isFlat(40, 41, 42, 43, 44, 45, 46, 47, 48)).toBe(false)
  expect(isFlat(40, 40, 40, 40, 40, 40, NaN, NaN, NaN)).toBe(false)
})
