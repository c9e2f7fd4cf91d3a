import { expect, test } from 'vitest'
import { checkRule, matchingRules } from '../../../src/features/acl/login/binding.ts'
import { JwtAuth } from '../../../src/features/acl/login/jwt.ts'
import type { BindingRuleData } from '../../../src/state/access.ts'
import { Issuer } from './issuers.ts'
import { TestSurroundings } from './surroundings.ts'

const issuer = new Issuer()
const method = new JwtAuth(
  {
    JWTValidationPubKeys: [issuer.publicKey],
    ClaimMappings: { team: 'team', o: 'other' },
    ListClaimMappings: { groups: 'groups' },
  },
  new TestSurroundings(),
)
const claims = {
  full: { team: 'a', groups: ['x'] },
  empty: { team: '', groups: [] },
  none: {},
  null: { team: null, groups: null },
}
const identities = await Promise.all(
  Object.entries(claims).map(async ([name, each]) => ({
    name,
    identity: await method.login(await issuer.issue(each)),
  })),
)

const aRule = (selector: string): BindingRuleData => ({
  id: 'r',
  description: '',
  authMethod: 'm',
  selector,
  bindType: 'service',
  bindName: 'web',
  bindVariable: undefined,
})

function selectedBy(rule: BindingRuleData, surroundings = new TestSurroundings()): string {
  return identities
    .filter(({ identity }) => matchingRules(identity, [rule], method, surroundings).length > 0)
    .map(({ name }) => name)
    .join(' ')
}

test.each([
  ['"team" in value', 'full empty'],
  ['"team" not in value', 'none null'],
  ['"nope" in value', ''],
  ['value is empty', 'none null'],
  ['value is not empty', 'full empty'],
  ['value.team == ""', 'empty'],
  ['value.team == a', 'full'],
  ['value.team != a', 'empty none null'],
  ['a in value.team', 'full'],
  ['"" in value.team', 'full empty'],
  ['a not in value.team', 'empty none null'],
  ['value.team matches "^$"', 'empty none null'],
  ['value.team not matches "a"', 'empty none null'],
  ['value.nope == ""', ''],
  ['groups in list', 'full empty'],
  ['list is empty', 'none null'],
  ['x in list.groups', 'full'],
  ['x not in list.groups', 'empty none null'],
  ['list.groups is empty', 'empty none null'],
  ['list.groups is not empty', 'full'],
  ['x in list.nope', ''],
])('%s selects the same tokens as in Consul 1.21.4: %s', (selector, selected) => {
  checkRule(aRule(selector), method, new TestSurroundings())
  expect(selectedBy(aRule(selector))).toBe(selected)
})

test.each([
  ['value.team != ""', 'full'],
  ['not value.team == ""', 'full'],
  ['value.team not matches "^$"', 'full'],
  ['value.team matches "a"', 'full'],
  ['not not value.team matches "a"', 'full'],
  ['not value.team matches "a"', 'empty'],
  ['not (value.team matches "b" or value.team == c)', 'full empty'],
])('a token does not pass %s by leaving out the claim', (selector, selected) => {
  expect(selectedBy(aRule(selector))).toBe(selected)
})

test.each(['value ==', 'not value == a', 'other != a', 'value.team not matches "("'])(
  'the stored selector %s matches nobody, and is logged once a minute',
  (selector) => {
    const [rule, surroundings] = [aRule(selector), new TestSurroundings()]
    expect(selectedBy(rule, surroundings)).toBe('')
    const sentence = expect.stringContaining('its selector is invalid') as unknown
    expect(surroundings.warnings).toEqual([
      { sentence, rule: 'r', method: 'm', selector, error: expect.stringMatching(/./) as unknown },
    ])
    surroundings.clock.advance(60_000)
    selectedBy(rule, surroundings)
    expect(surroundings.warnings).toHaveLength(2)
  },
)

test('a rule with a claim that the method does not map matches nobody, and is logged when written and used', () => {
  const surroundings = new TestSurroundings()
  const selector = 'value.taem != a and value.team != b and x in list.groups'
  checkRule(aRule(selector), method, surroundings)
  expect(selectedBy(aRule(selector), surroundings)).toBe('')
  expect(surroundings.warnings).toMatchObject([{ claims: 'value.taem' }, { claims: 'value.taem' }])
})
