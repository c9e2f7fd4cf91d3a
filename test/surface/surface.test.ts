/** What a release has offered stays. Each list beside this file has the names that its release was the first to record. */
import { expect, test } from 'vitest'
import { lists, surface } from '../../scripts/surface/main.ts'

/** No Java client compiled with the old name of this schema. The name is in no request or response. */
const corrected = (name: string): string =>
  name.replace(/^((?:field|type) (?:\S+ )?)Override\b/, '$1CatalogOverride')

test.each([...lists])('everything in the list of %s still exists', (_, names) => {
  const remedy = 'bring these back; only a name that was never released may leave its list'
  expect(
    names.filter((name) => !surface.has(corrected(name))),
    remedy,
  ).toEqual([])
})

test.each([
  'route PUT /v1/txn',
  'parameter readKey recurse',
  'field PreparedQuery.Service.Failover.NearestN',
  'flag kv put -cas',
  'setting limits.kv_versions',
  'metric raft.apply',
  'export proconsul startAgent',
  'export @proconsul/client Client.kv.get',
  'export @proconsul/client ReadOptions.waitMs',
])('the lists protect names such as %s', (name) => expect([...lists.values()].flat()).toContain(name))
