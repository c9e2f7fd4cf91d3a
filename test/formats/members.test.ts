import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { buildJson, parseMerging, withoutTrailingCommas } from '../../src/formats/members.ts'

test('any JSON is read as JSON.parse reads it', async () => {
  await fc.assert(
    fc.property(fc.jsonValue(), fc.constantFrom(0, 1), (value, indent) => {
      const json = JSON.stringify(value, undefined, indent)
      fc.pre(!/\d{16}/.test(json))
      expect(buildJson(json, Object.fromEntries)).toEqual(JSON.parse(json))
      expect(parseMerging(json)).toEqual(JSON.parse(json))
      expect(withoutTrailingCommas(json)).toBe(json)
    }),
    { seed: 1 },
  )
})

test.each([
  ['objects are merged', '{"a": {"b": {"c": 1}}, "a": {"b": {"d": 2}}}', { a: { b: { c: 1, d: 2 } } }],
  ['lists and other values are replaced', '{"a": [1], "a": [2], "b": 1, "b": 2}', { a: [2], b: 2 }],
  ['null removes only objects and lists', '{"a": 1, "a": null, "b": {}, "b": null}', { a: 1, b: null }],
  [
    'escapes do not hide a repeat',
    String.raw`[{"a": {"b": ":\\"}, "\u0061": {"c": 1}}]`,
    [{ a: { b: ':\\', c: 1 } }],
  ],
  ['large integers stay exact', '{"a": 1, "a": 18446744073709551615}', { a: 18_446_744_073_709_551_615n }],
])('of repeated names, %s', (_, json, value) => {
  expect(parseMerging(json)).toEqual(value)
})

test('a repeated __proto__ is an ordinary name', () => {
  const value = parseMerging('{"__proto__": {"a": 1}, "__proto__": {"b": 2}}') as object
  expect(Object.entries(value)).toEqual([['__proto__', { a: 1, b: 2 }]])
})
