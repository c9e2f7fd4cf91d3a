import { expect, test } from 'vitest'
import { endingOf } from '../../../../../src/agent/local/sync/core/endings.ts'
import type { Ending } from '../../../../../src/domain/ending.ts'
import { ownerKey } from '../../../../../src/state/container-marks.ts'
import type { CheckData, ServiceData } from '../../../../../src/state/records.ts'
import { aCheck, aService } from '../../builders.ts'

interface Facts {
  readonly given?: Ending['cause']
  readonly service?: Partial<ServiceData>
  readonly check?: Partial<CheckData>
  readonly published?: Partial<CheckData>
  readonly hasResult?: boolean
  readonly isUnanswered?: boolean
}

const passing = { status: 'passing' } as const

test.each<[string, Ending['cause'] | undefined, Facts]>([
  ['the catalog never had', 'failing', {}],
  ['the catalog shows as starting', 'failing', { published: { output: '' } }],
  ['the catalog shows as failed', undefined, { published: {} }],
  ['belongs to its node', 'failing', { check: { serviceId: '' } }],
  ['belongs to another service', undefined, { check: { serviceId: 'db' } }],
  ['has not run since a restart', undefined, { published: passing, check: { output: '' } }],
  ['failed without output', 'failing', { published: passing, check: { output: '' }, hasResult: true }],
  ['is a starting alias', undefined, { check: { type: 'alias' } }],
  ['is an alias that passed before', 'failing', { check: { type: 'alias' }, published: passing }],
  ['probes a starting proxy', undefined, { service: { kind: 'connect-proxy' } }],
  ['probes a starting container', undefined, { service: { meta: { [ownerKey]: 'c' } } }],
  ['noticed its stop', 'stopped', { given: 'stopped' }],
  ['failed during an outage, before its stop', 'failing', { given: 'stopped', isUnanswered: true }],
  ['failed during an outage, before its crash', 'crashed', { given: 'crashed', isUnanswered: true }],
])('an instance with a critical check that %s ends with the cause %s', (_, cause, facts) => {
  const check = aCheck('alive', { serviceId: 'web', status: 'critical', output: 'down', ...facts.check })
  const checks = new Map(facts.published && [['alive', { ...check, ...facts.published }]])
  const ending = endingOf(facts.given && { cause: facts.given, output: '' }, {
    service: aService('web', facts.service),
    checks: [check],
    hasResult: () => facts.hasResult === true,
    published: { node: undefined, services: new Map(), checks },
    isUnanswered: facts.isUnanswered === true,
  })
  expect(ending?.cause).toBe(cause)
})
