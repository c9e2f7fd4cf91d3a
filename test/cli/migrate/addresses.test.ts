import { expect, test } from 'vitest'
import { separate } from '../../../src/cli/migrate/addresses.ts'

test.each([
  ['h1:8500, h2,,unix:///a@b', 'h1:8500 h2 unix:///a@b'],
  ['h1:8500,http://me:pw@h2', 'h1:8500 http://h2'],
  ['h1,[::1]:8500,me:p,w@h3,h4', 'h1 [::1]:8500 h3 h4'],
  ['https://h1/prefix,me:pw@h2', 'https://h1/prefix h2'],
  ['me:pw@h1,you:pw@h2', 'h1 h2'],
  ['me:pw@h1:8500,h2,me:pw@h3', 'h1:8500 h2 h3'],
  ['me:1234@h1,you:pw@h2', 'h1 h2'],
  ['h1,me@h2', 'h1 h2'],
  ['h1:8500,http://me@h2', 'h1:8500 http://h2'],
  ['me:p,w,x@h1:8500,http://me:,w@h2', 'h1:8500 http://h2'],
])('%s names %s', (typed, addresses) => {
  expect(separate([typed]).join(' ')).toBe(addresses)
})

test.each([
  'me:1234,hush@h1',
  'me:1234,hush,x@h1',
  'me:a@hush,b@h1',
  'me:1234,a:b@h1',
  'http://me:1234,a:b@h1',
  'h0,me:1234,a:b@h1',
])('%s has two readings, and is refused without being quoted', (typed) => {
  expect(() => separate([typed])).toThrow(/^A comma before an @ [a-z ,.]+ Remove the logins[a-z ,.]+$/)
})
