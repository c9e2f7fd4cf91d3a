import { expect, test } from 'vitest'
import { parseExact } from '../../src/formats/exact-json.ts'

test.each([
  ['{"a":[{"b":18446744073709551615}]}', { a: [{ b: 18_446_744_073_709_551_615n }] }],
  ['9007199254740993', 9_007_199_254_740_993n],
  ['[9007199254740991, ": 18446744073709551615"]', [9_007_199_254_740_991, ': 18446744073709551615']],
])('%s keeps its integers and texts', (text, value) => {
  expect(parseExact(text)).toEqual(value)
})
