import { expect, test } from 'vitest'
import { aCheck, aService, Registry } from '../builders.ts'

test('a claim marks only the entries that it names, and creates none', () => {
  const registry = new Registry()
  registry.register({ service: aService(), checks: [aCheck(), aCheck({ id: 'foreign' })] })
  registry.register({ service: aService({ id: 'foreign' }) })
  const claim = {
    type: 'claim-entries',
    serviceIds: ['web-1', 'absent'],
    checkIds: ['alive', 'absent'],
  } as const
  expect(registry.write({ ...claim, node: 'absent' })).toEqual({ done: false })
  registry.write({ ...claim, node: 'host-1' })
  const { catalog } = registry.store
  expect(['web-1', 'foreign'].map((id) => catalog.service('host-1', id)?.isOwned)).toEqual([true, undefined])
  expect(['alive', 'foreign'].map((id) => catalog.check('host-1', id)?.isOwned)).toEqual([true, undefined])
  expect(catalog.service('host-1', 'absent') ?? catalog.check('host-1', 'absent')).toBeUndefined()
})

test.each([
  ['keep-tags', 'web', ['stored']],
  ['keep-tags', 'another', ['sent']],
  ['set-tags', 'web', ['sent']],
] as const)(
  'an agent that writes with %s and the name %s owns the instance, with the tags %j',
  (byAgent, name, tags) => {
    const registry = new Registry()
    registry.register({ service: aService({ tags: ['stored'] }) })
    registry.register({ service: aService({ name, tags: ['sent'] }), byAgent })
    expect(registry.store.catalog.service('host-1', 'web-1')).toMatchObject({ isOwned: true, tags })
  },
)
