import { expect, test } from 'vitest'
import { Budget, uninterruptedUnitsMax } from '../../src/base/budget.ts'
import { compileCost, compilePattern } from '../../src/formats/pattern.ts'
import { seededRandom } from '../../src/base/random.ts'

test.each([
  ['web', 'my-web-1', true],
  ['^web$', 'my-web-1', false],
  ['(?i)WEB', 'web', true],
  ['', 'anything', true],
  ['^(web|db)-\\d+$', 'db-12', true],
])('%j matches as in Go: in %j, result %s', (pattern, text, found) => {
  expect(compilePattern(pattern).foundIn(text)).toBe(found)
})

test.each([
  ['[', 'missing closing ]: `[`'],
  ['(?=a)', 'invalid or unsupported Perl syntax'],
  ['(a)\\1', 'invalid escape sequence'],
  ['((a{1000}){1000})', 'invalid repeat count'],
  ['(((a|b)?){30}){33}', 'expression too large'],
])('%s is rejected: %s', (pattern, reason) => {
  expect(() => compilePattern(pattern)).toThrow(`error parsing regexp: ${reason}`)
})

test('an expression that takes other engines exponential time is evaluated quickly', () => {
  expect(compilePattern('(a+)+$').foundIn(`${'a'.repeat(500)}b`)).toBe(false)
})

const budget = (): Budget => new Budget('too costly')
const coinFlips = (length: number): string => {
  const random = seededRandom(1)
  return Array.from({ length }, () => (random.below(2) ? 'a' : 'b')).join('')
}
const optionals = Array.from({ length: 400 }, (_, at) => `${String.fromCodePoint(300 + 2 * at)}?`).join('')

test.each([
  ['repetitions', 'a{1000}'.repeat(500)],
  ['repeated groups', `(?:${'ab'.repeat(100)}){1000}`],
  ['folded ranges', `(?i)${'[B-\u{1e900}]'.repeat(100)}`],
  ['folded ranges in escapes', `(?i)${String.raw`[\x42-\x{1e900}]`.repeat(100)}`],
  ['classes of Unicode', `[${String.raw`\pL\PL`.repeat(600)}]`],
  ['anchored choices', `^(?:${optionals})$`],
])('a short expression that is costly because of %s is refused before it is compiled', (_, source) => {
  expect(() => compilePattern(source, budget())).toThrow('too costly')
})

test.each([
  String.raw`^/api/v[0-9]+/users/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`,
  String.raw`(?i)^[\pL\pN_-]{1,63}$`,
  String.raw`(?i)[\x00-\x{10FFFF}]+[{]1000}\{1000}`,
  `^(${Array.from({ length: 150 }, (_, at) => `service-${at}`).join('|')})$`,
])('%s takes a small part of a budget', (source) => {
  expect(compileCost(source)).toBeLessThan(uninterruptedUnitsMax / 10)
})

test('the same expression costs the same, whether it is known or not', () => {
  const [first, second] = [budget(), budget()]
  expect(compilePattern('same.{5}', first)).toBe(compilePattern('same.{5}', second))
  expect(second.spent).toBe(first.spent)
})

test('a match is charged for its work, and not for the worst case', () => {
  const text = coinFlips(1_000_000)
  const words = Array.from({ length: 50 }, (_, at) => `${at}-failed`).join('|')
  expect(compilePattern(words).foundIn(`${text}49-failed`, budget())).toBe(true)
  expect(() => compilePattern('a[ab]{900}[cd]').foundIn(text, budget())).toThrow('too costly')
  expect(() => compilePattern('(a)[ab]{900}[cd]').groupsIn(text, budget())).toThrow('too costly')
})

test('building states is charged, and an expression still works after a refusal', () => {
  const pattern = compilePattern('b[ab]{500}[cd]')
  expect(() => pattern.foundIn(coinFlips(400), new Budget('too costly', 1_000))).toThrow('too costly')
  expect(pattern.foundIn(`b${coinFlips(500)}c`, budget())).toBe(true)
})

test('programs that were dropped for others are compiled again', () => {
  const pattern = compilePattern('^first-[0-9]+$')
  // Files of tests share a process, and a source that another one has compiled would displace nothing.
  for (let at = 0; at < 200; at++) compilePattern(`.{900}filler${at}`)
  const spending = budget()
  expect(pattern.foundIn('first-1', spending)).toBe(true)
  expect(spending.spent).toBeGreaterThan(compileCost('^first-[0-9]+$'))
})
