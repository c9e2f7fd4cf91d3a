/** Compares the lookups in sorted tables with a plain reading of the rules. */
import { expect, test } from 'vitest'
import { Authorizers, denied } from '../../src/access/authorizers.ts'
import { readPolicy } from '../../src/access/read-policy.ts'
import type { Rule } from '../../src/access/rule.ts'
import { seededRandom } from '../../src/base/random.ts'
import type { Access } from '../../src/ports/access.ts'

const names = ['', '*', 'a', 'aa', 'ab', 'aba', 'b']
/** Each of the longer names stands for all that have no rule of their own. */
const allNames = names.flatMap((name) => [name, `${name}z`])
const strongestFirst = ['deny', 'write', 'list', 'read'] as const
const granted = { deny: [], write: ['read', 'list', 'write'], list: ['read', 'list'], read: ['read'] }

function allowsPlainly(rules: readonly Rule[], access: Access, name: string): boolean | undefined {
  const [deciding] = rules
    .filter((rule) => (rule.isPrefix ? name.startsWith(rule.name) : name === rule.name))
    .toSorted(
      (a, b) =>
        Number(a.isPrefix) - Number(b.isPrefix) ||
        b.name.length - a.name.length ||
        strongestFirst.indexOf(a.level) - strongestFirst.indexOf(b.level),
    )
  return deciding && granted[deciding.level].some((each) => each === access)
}

test.each(['allow', 'deny'] as const)(
  'the most specific rule decides, then the strongest, and then the default %s',
  (defaultPolicy) => {
    const random = seededRandom(1)
    const pick = <T>(items: readonly T[]): T => items[random.below(items.length)] as T
    const aRule = (): Rule => ({
      resource: 'key',
      name: pick(names),
      isPrefix: pick([true, false]),
      level: pick(strongestFirst),
    })
    const authorizers = new Authorizers({ defaultPolicy, hash: (text) => text })
    for (let round = 0; round < 120; round++) {
      const rules = Array.from({ length: round % 8 }, aRule)
      const authorizer = authorizers.of(rules.map((rule) => ({ rules: [rule], blocks: [] })))
      for (const access of ['read', 'list', 'write'] as const) {
        const refused = allNames.filter(
          (name) => !(allowsPlainly(rules, access, name) ?? defaultPolicy === 'allow'),
        )
        const wrong = allNames.filter(
          (name) =>
            authorizer.allows('key', access, name) === refused.includes(name) ||
            authorizer.allowsAllBelow('key', access, name) === refused.some((each) => each.startsWith(name)),
        )
        expect(wrong, `${access} with ${JSON.stringify(rules)}`).toEqual([])
      }
    }
  },
)

test('explicit intentions override implied ones, in any order of the policies', () => {
  const policies = ['policy = "deny"', 'policy = "read" intentions = "write"'].map((body) =>
    readPolicy(`service "web" { ${body} }`, 'request'),
  )
  for (const order of [policies, policies.toReversed()]) {
    const authorizer = new Authorizers({ defaultPolicy: 'deny', hash: (text) => text }).of(order)
    expect(authorizer.allows('intention', 'write', 'web')).toBe(true)
  }
})

test('an authorizer that is in use stays shared, however many others follow', () => {
  const authorizers = new Authorizers({ defaultPolicy: 'deny', hash: (text) => text })
  const of = (number: number) =>
    authorizers.of([
      { rules: [{ resource: 'key', name: String(number), isPrefix: false, level: 'read' }], blocks: [] },
    ])
  const [first] = Array.from({ length: 100 }, (_, number) => of(number))
  expect(of(0)).toBe(first)
})

test('a token that is denied everything cannot read a whole list either', () => {
  expect([denied.allows('key', 'read', ''), denied.allowsAllBelow('key', 'read', '')]).toEqual([false, false])
})

test.each(['Shop', 'shop ', 'shop/'])(
  'a token for the key %j shares no rights with one for "shop"',
  (similar) => {
    const authorizers = new Authorizers({ defaultPolicy: 'deny', hash: (text) => text })
    const keys = ['shop', similar]
    const readable = keys
      .map((name) =>
        authorizers.of([{ rules: [{ resource: 'key', name, isPrefix: false, level: 'read' }], blocks: [] }]),
      )
      .map((authorizer) => keys.filter((key) => authorizer.allows('key', 'read', key)))
    expect(readable).toEqual([['shop'], [similar]])
  },
)
