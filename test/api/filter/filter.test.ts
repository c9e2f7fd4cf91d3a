import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { serviceNodeFields } from '../../../src/api/filter/fields.ts'
import { steppedUnitsMax } from '../../../src/base/budget.ts'
import { filterOf, type Filter } from '../../../src/api/filter/filter.ts'
import { QueryString } from '../../../src/api/query-string.ts'
import { RegistryError } from '../../../src/base/failure.ts'

const filter = (expression: string): Filter =>
  filterOf(new QueryString(`filter=${encodeURIComponent(expression)}`), serviceNodeFields)

function outcome(expression: string): string {
  try {
    filter(expression)
    return 'accepted'
  } catch (error) {
    if (!(error instanceof RegistryError)) throw error
    expect(error.status).toBe(500)
    return error.message.replace('Failed to create boolean expression evaluator: ', '… ')
  }
}

const row = {
  Node: 'n1',
  ServiceName: 'web',
  ServiceTags: ['blue', 'v2'],
  ServicePort: 80,
  ServiceMeta: { env: 'prod', 'a b': '' },
  ServiceTaggedAddresses: { lan: { Address: '10.0.0.1', Port: 80 } },
  ServiceWeights: { Passing: 1, Warning: 1 },
  ServiceEnableTagOverride: false,
}

describe('a row is kept by', () => {
  test.each([
    'Node == n1',
    'Node == "n1"',
    'Node==`n1`',
    'Node != n2',
    'Node contains 1',
    '"1" in Node',
    'Node matches "^n[0-9]$"',
    'Node not matches "(?i)N$"',
    'ServiceName == web and ServicePort == 80',
    'ServiceName == db or ServicePort == 80',
    'ServiceName == web or ServiceName == db and ServicePort == 1',
    'not (ServiceName == db or ServicePort == 1)',
    'not not ServicePort == 80',
    'blue in ServiceTags',
    'green not in ServiceTags',
    'ServiceTags contains "v2"',
    'ServiceTags is not empty',
    'ServiceMeta.env == prod',
    'ServiceMeta["a b"] == ""',
    'ServiceMeta contains env',
    'env in ServiceMeta',
    'ServiceTaggedAddresses.lan.Port == 80',
    'ServiceWeights.Passing == 1',
    'ServiceEnableTagOverride == false',
    'ServiceAddress == ""',
    'NodeMeta is empty',
    'ServiceProxy.Upstreams is empty',
    'ServicePort == "0x50"',
    'Node == "\\x6e\\u0031"',
    'ServiceMeta.absent != prod',
    'ServiceMeta.absent not contains prod',
    'ServiceMeta.absent matches "^prod$"',
    ' \n\tNode\n==\r\nn1 ',
  ])('%s', (expression) => {
    expect(filter(expression).keep(row)).toBe(true)
  })
})

describe('a row is left out by', () => {
  test.each([
    'Node == N1',
    'ServiceName == web and ServicePort == 1',
    'ServiceTags is empty',
    'ServiceTags contains v',
    'ServiceMeta.absent == prod',
    'ServiceMeta.absent contains prod',
    'ServiceMeta.constructor == x',
    'constructor in ServiceMeta',
    'ServiceProxy.Upstreams.DestinationName != db',
  ])('%s', (expression) => {
    expect(filter(expression).keep(row)).toBe(false)
  })
})

describe('an invalid filter returns the error message of Consul', () => {
  test.each([
    ['Node', '… 1:5 (4): no match found, expected: "!=", ".", "==", "[", [ \\t\\r\\n] or [a-zA-Z0-9_]'],
    [
      'Node = x',
      '… 1:6 (5): no match found, expected: "!=", "==", "contains", "in", "is", "matches", "not" or [ \\t\\r\\n]',
    ],
    ['Node == x y', '… 1:11 (10): no match found, expected: "and", "or", [ \\t\\r\\n] or EOF'],
    ['Node == x and', '… 1:14 (13): no match found, expected: [ \\t\\r\\n]'],
    [
      'é',
      '… 1:1 (0): no match found, expected: "(", "-", "0", "\\"", "`", "not", [ \\t\\r\\n], [1-9] or [a-zA-Z]',
    ],
    ['Node ==\n "é" x', '… 2:6 (14): no match found, expected: "and", "or", [ \\t\\r\\n] or EOF'],
    ['(Node == x', '… 1:11 (10): rule "grouping": Unmatched parentheses'],
    ['Node == "a', '… 1:11 (10): rule "string": Unterminated string literal'],
    ['Node == "\\q"', '… 1:9 (8): rule "string": invalid syntax'],
    ['ServicePort == 08', '… 1:17 (16): rule "number": Invalid number literal'],
    ['Node == x[1]', '… 1:11 (10): rule "index": Invalid index'],
    ['Foo == x', '… Selector "Foo" is not valid'],
    ['ServiceMeta.a.b == x', '… Selector "ServiceMeta.a.b" is not valid'],
    ['Node is empty', '… Invalid match operator "Is Empty" for selector "Node"'],
    ['ServiceTags == x', '… Invalid match operator "Equal" for selector "ServiceTags"'],
    [
      'ServicePort == abc',
      '… Failed to coerce value "abc" for selector "ServicePort": strconv.ParseInt: parsing "abc": invalid syntax',
    ],
    [
      'Node matches "("',
      '… Failed to compile regular expression "(": error parsing regexp: missing closing ): `(`',
    ],
    [
      'Node matches "(abcd){300}"',
      '… Failed to compile regular expression "(abcd){300}": error parsing regexp: expression too large',
    ],
  ])('%s', (expression, text) => {
    expect(outcome(expression)).toBe(text)
  })
})

const anyOf = (count: number, clause: (at: number) => string): string =>
  Array.from({ length: count }, (_, at) => clause(at)).join(' or ')

test.each([
  ['10,000 names', anyOf(10_000, (at) => `Node == "web-${at}"`)],
  ['500 regular expressions', anyOf(500, (at) => `Node matches "^web-${at}$"`)],
])('a filter with %s works', (_, expression) => {
  const { keep } = filter(expression)
  expect([keep({ Node: 'web-499' }), keep({ Node: 'db' })]).toEqual([true, false])
})

test.each([
  ['comparisons', anyOf(100_000, () => 'Node==a')],
  ['regular expressions', anyOf(100, (at) => `Node matches ".{900}${at}"`)],
  ['escapes', `Node == "${String.raw`\n`.repeat(400_000)}"`],
])('one budget for compiling covers all %s', (_, expression) => {
  expect(() => filter(expression)).toThrow('the filter takes too long to compile')
})

test('a row has a budget, because its filter cannot pause', () => {
  const { keep } = filter(anyOf(1_000, (at) => `"${at}" in ServiceTags`))
  expect(() => keep({ ServiceTags: Array.from({ length: 16_000 }, () => 'a') })).toThrow('for one row')
  expect(keep({ ServiceTags: ['999'] })).toBe(true)
})

test('all rows of a request share a budget, and the next request has its own', () => {
  const expression = anyOf(10, (at) => `"${at}" in Node`)
  const row = { Node: 'a'.repeat(1_000_000) }
  const first = filter(expression)
  expect(() => Array.from({ length: 1_000 }, () => first.keep(row))).toThrow('for all rows')
  expect(filter(expression).keep(row)).toBe(false)
  first.renew()
  expect(first.keep(row)).toBe(false)
})

test('an ordinary filter works for any number of rows', () => {
  const ordinary = filter('Node contains web')
  const row = { Node: `web${'a'.repeat(15_000)}` }
  let kept = 0
  while (ordinary.spent() < 2 * steppedUnitsMax) kept += Number(ordinary.keep(row))
  expect(kept).toBeGreaterThan(400_000)
})

test('no expression hangs or breaks us, however long or deep', () => {
  expect(outcome('('.repeat(100_000))).toContain('nested more than 200 levels deep')
  expect(outcome('not '.repeat(100_000))).toContain('nested more than 200 levels deep')
  expect(outcome(`${'('.repeat(150)}Node == x${')'.repeat(150)}`)).toBe('accepted')
  const long = filter(Array.from({ length: 20_000 }, () => 'Node == x').join(' or '))
  expect(long.keep(row)).toBe(false)
  const evil = filter('Node matches "(x+x+)+y"')
  expect(evil.keep({ Node: 'x'.repeat(4_096) })).toBe(false)
})

test('any text is a filter or a sentence', async () => {
  const pieces = [
    'Node',
    'ServiceTags',
    'ServiceMeta',
    'ServicePort',
    '.',
    '[',
    ']',
    '(',
    ')',
    '"',
    '`',
    '\\',
    'é',
  ]
  const words = [
    '==',
    '!=',
    'is',
    'not',
    'empty',
    'in',
    'contains',
    'matches',
    'and',
    'or',
    '80',
    '-1',
    '0',
    ' ',
  ]
  const text = fc.array(fc.oneof(fc.constantFrom(...pieces, ...words), fc.string({ unit: 'binary' })), {
    maxLength: 30,
  })
  await fc.assert(
    fc.property(text, (parts) => {
      const said = parts.join(parts.length % 2 === 0 ? ' ' : '').toWellFormed()
      if (outcome(said) === 'accepted') expect(typeof filter(said).keep(row)).toBe('boolean')
    }),
    { seed: 1, numRuns: 3_000 },
  )
})
