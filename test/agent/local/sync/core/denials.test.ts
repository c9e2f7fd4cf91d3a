import { expect, test } from 'vitest'
import type { CatalogChange } from '../../../../../src/agent/local/sync/core/compare.ts'
import { Denials, resultsIn, withTokens } from '../../../../../src/agent/local/sync/core/denials.ts'
import type { Refusal } from '../../../../../src/agent/local/sync/core/types.ts'
import { silentLogger } from '../../../../../src/base/logger.ts'
import type { CheckData } from '../../../../../src/state/records.ts'
import { aNode } from '../../../../state/builders.ts'
import { aCheck, aService } from '../../builders.ts'

const alive = aCheck('alive', { serviceId: 'web' })
const known = {
  node: aNode(),
  services: new Map([['web', aService('web')]]),
  checks: new Map([['alive', alive]]),
}
const web = (...checks: CheckData[]): CatalogChange => ({
  kind: 'register',
  service: aService('web'),
  checks,
})
const only = (...checks: CheckData[]): CatalogChange => ({ kind: 'register', service: undefined, checks })
const forbidden: Refusal = { code: 'forbidden', reason: 'Permission denied' }
const overQuota: Refusal = { code: 'over-quota', reason: '101 %' }

function refused(change: CatalogChange, refusals = [forbidden], { token = '', isUnlisted = false } = {}) {
  const warnings: unknown[] = []
  const denials = new Denials({ ...silentLogger, warn: (...line) => warnings.push(line) })
  for (const refusal of refusals) denials.note({ change, token }, refusal, isUnlisted)
  return { denials, warnings }
}

test.each([
  ['service web', "'token' in a file, 'docker.token'", web(), [forbidden, forbidden]],
  ['check alive', "'service:write'", only(alive), [forbidden]],
  ['check disk', "'node:write'", only(aCheck('disk')), [forbidden]],
  ['service web', 'retry later', web(), [overQuota, { ...overQuota, reason: '102 %' }]],
])('the refusal of %s is logged once, with the remedy %s', (name, remedy, change, refusals) => {
  expect(refused(change, refusals).warnings).toEqual([
    [expect.stringContaining(remedy), { change: name, reason: refusals[0]?.reason }],
  ])
})

test.each([
  [
    { isUnlisted: true, token: 'own' },
    /^registration-refused .* web and 1 more .* discovered; .* valid token$/,
  ],
  [{ isUnlisted: true, token: '' }, /^registration-refused .* set-agent-token/],
  [{ isUnlisted: false, token: 'own' }, /^catalog-refuses .* so it is wrong; .* set-agent-token/],
])('the condition of a refused service tells its effect and its remedy: %j', (facts, text) => {
  const [condition] = refused(web(alive), [forbidden], facts).denials.conditions('so it is wrong')
  expect(`${condition?.code} ${condition?.message}`).toMatch(text)
})

test('a refused change of the node hides no health status, and is no condition', () => {
  expect(refused({ kind: 'register-node', node: aNode() }).denials.conditions('')).toEqual([])
})

test.each([
  { refusal: forbidden, checks: [alive], waits: true },
  { refusal: overQuota, checks: [aCheck('new')], waits: true },
  { refusal: overQuota, checks: [aCheck('new'), alive], waits: false },
])('a refused service waits for the next read, unless the quota admits its checks (%#)', (each) => {
  const { denials } = refused(web(), [each.refusal])
  expect(denials.has({ change: web(...each.checks), token: '' }, known)).toBe(each.waits)
})

const maintenance = (serviceId: string) => aCheck(`_service_maintenance:${serviceId}`, { serviceId })

test.each<[string, CheckData, CheckData | undefined]>([
  ['new output, but no new notes', { ...alive, output: 'new', notes: 'new' }, { ...alive, output: 'new' }],
  ['no unchanged result', { ...alive, notes: 'new' }, undefined],
  ['no result of another service', { ...alive, serviceId: 'db', status: 'critical' }, undefined],
  ['no new check', { ...alive, id: 'new' }, undefined],
  ['the start of maintenance', maintenance('web'), maintenance('web')],
  ['no maintenance of an unlisted service', maintenance('db'), undefined],
])("the agent's own token sends %s", (_, check, sent) => {
  expect(resultsIn(web(check), known)?.change).toEqual(sent && only(sent))
})

test('a check falls back to its own former token before that of its service', () => {
  const tokens = { forService: () => '', forCheck: () => '', formerOf: (kind: string) => `of the ${kind}` }
  expect(withTokens([only(alive)], tokens)).toMatchObject([{ formerToken: 'of the check' }])
})
