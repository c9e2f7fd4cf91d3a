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
