import { expect, test } from 'vitest'
import { cutLastLineAt, lastLineFrom, withoutTrailing } from '../../src/base/text-end.ts'

test.each([
  ['', ''],
  ['///', ''],
  ['a', 'a'],
  ['/a//b//', '/a//b'],
])('%j without its final slashes is %j', (text, rest) => expect(withoutTrailing(text, '/')).toBe(rest))

test.each([
  ['', '', ''],
  ['a', 'a', ''],
  ['a/b/c', 'a', '/b/c'],
  ['a/b\nc', 'a/b\nc', ''],
  ['a/b\r/c/d', 'a/b\r', '/c/d'],
])('%j is split at the first slash of its last line', (text, before, from) => {
  expect([cutLastLineAt(text, '/'), lastLineFrom(text, '/')]).toEqual([before, from])
})
