import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { separate } from '../../../src/cli/migrate/addresses.ts'

const refusal =
  'An address has an @, and it is unclear what belongs to a password. Remove the login, which is never sent; CONSUL_HTTP_AUTH=USER:PASSWORD sends one. In a path, write @ as %40.'

test.each([
  [['h1:8500, h2,,[::1]:8500,https://h3/prefix'], 'h1:8500 h2 [::1]:8500 https://h3/prefix'],
  [['me:1234@h1', ' http://me:p@w/x@h2:8500/prefix', 'me@h3'], 'h1 http://h2:8500/prefix h3'],
  [['unix:///a@b', 'h1/team%40example,h2'], 'unix:///a@b h1/team%40example h2'],
])('%j names %s', (typed, addresses) => {
  expect(separate(typed).join(' ')).toBe(addresses)
})

test.each([
  'me:1234,hush@h1',
  'me:a@hush,b:c@h1',
  'me:hush,http://x@h1',
  'me:1234/hush@h1',
  'me:pw@h1,h2',
  'unix:///a,me:hush@h1',
])('%s has two readings, and is refused without being quoted', (typed) => {
  expect(() => separate([typed])).toThrow(refusal)
})

test('no part of a password reaches an address or the error', async () => {
  const pieces = fc.constantFrom('hush', '1234', ',', '@', ':', '/', ' ', '[', ']', 'http://', 'unix://')
  const password = fc.array(pieces, { maxLength: 6 }).map((each) => each.join(''))
  const address = fc.record({
    scheme: fc.constantFrom('', 'http://'),
    login: fc.option(
      password.map((each) => `me2:${each}@`),
      { nil: '' },
    ),
    host: fc.constantFrom('h1', 'h2:8500', '[::1]:8500/prefix'),
  })
  const outcomeOf = (typed: string): string => {
    try {
      return separate([typed]).join(',')
    } catch (error) {
      return (error as Error).message
    }
  }
  const property = fc.asyncProperty(fc.array(address, { minLength: 1, maxLength: 3 }), (list) => {
    const typed = list.map(({ scheme, login, host }) => scheme + login + host).join(',')
    const withoutLogins = list.map(({ scheme, host }) => scheme + host).join(',')
    expect([withoutLogins, refusal]).toContain(outcomeOf(typed))
  })
  await fc.assert(property, { seed: 1, numRuns: 3_000 })
})
