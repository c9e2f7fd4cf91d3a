import { expect, test } from 'vitest'
import { listSome } from '../../src/base/list-some.ts'

test.each([
  ['', ''],
  ['abc', 'a, b, c'],
  ['abcd', 'a, b, c and 1 more'],
  ['aaaaa', 'a, a, a and 2 more'],
])('the items %j are listed as %j', (items, text) => {
  expect(listSome(items.split(''))).toBe(text)
})

test('a large count has a thousands separator', () => {
  expect(listSome(Array<string>(1_235).fill('a'), 1)).toBe('a and 1,234 more')
})
