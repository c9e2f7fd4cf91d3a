import { expect, test } from 'vitest'
import { ChecksByService } from '../../../../src/agent/local/checks/checks-by-service.ts'
import { seededRandom } from '../../../../src/base/random.ts'

test('the checks of services are those that a pass over all finds, in the same order', () => {
  const { below } = seededRandom(1)
  const aServiceId = (): string => ['', 'web', 'db', 'mail'][below(4)] as string
  const index = new ChecksByService()
  const all = new Map<string, { id: string; serviceId: string }>()
  for (let step = 0; step < 1_000; step++) {
    const check = { id: `check-${below(12)}`, serviceId: aServiceId() }
    const before = all.get(check.id)
    if (before && below(2) === 0) {
      index.delete(before)
      all.delete(check.id)
    } else {
      index.set(check, before)
      all.set(check.id, check)
    }
    const asked = [aServiceId(), aServiceId()]
    const found = [...all.values()].filter(({ serviceId }) => asked.includes(serviceId))
    expect(index.idsOf(...asked)).toEqual(found.map(({ id }) => id))
  }
})
