import { expect, test } from 'vitest'
import { apiRequest } from '../../../src/ports/request.ts'
import { callOf } from '../../../src/api/call.ts'
import { readOptions } from '../../../src/api/reading/read-options.ts'
import { classify } from '../../support/routes.ts'
import { apiConfig } from '../../support/api-config.ts'

const optionsOf = (line: string, lastContactMs = 0, defaults = apiConfig.queries) => {
  const request = classify(apiRequest('GET', line))
  const registry = { contact: () => ({ knownLeader: true, lastContactMs }) }
  return readOptions(callOf(request), { registry, settings: { queries: defaults } })
}

test.each([
  ['/v1/health/service/web', 100, 'stale'],
  ['/v1/catalog/nodes', 100, 'stale'],
  ['/v1/catalog/nodes', 6_000, 'default'],
  ['/v1/catalog/nodes?leader', 100, 'default'],
  ['/v1/catalog/nodes?consistent', 100, 'consistent'],
  ['/v1/kv/a', 100, 'default'],
])(
  'with discovery_max_stale of 5 s, %s, %i ms after the last word from the leader, is read in mode %s',
  (line, age, mode) => {
    const defaults = { ...apiConfig.queries, discoveryMaxStaleMs: 5_000 }
    expect(optionsOf(line, age, defaults).mode).toBe(mode)
  },
)

test('how long a question waits is bounded by the settings', () => {
  const defaults = { ...apiConfig.queries, defaultWaitMs: 1_000, waitMsMax: 2_000 }
  expect(optionsOf('/v1/kv/a?index=5', 0, defaults).waitMs).toBe(1_000)
  expect(optionsOf('/v1/kv/a?index=5&wait=1500ms', 0, defaults).waitMs).toBe(1_500)
  expect(optionsOf('/v1/kv/a?index=5&wait=1h', 0, defaults).waitMs).toBe(2_000)
})
