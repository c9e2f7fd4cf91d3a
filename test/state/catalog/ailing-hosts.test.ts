import { expect, test } from 'vitest'
import { seededRandom } from '../../../src/base/random.ts'
import { aCheck, aNode, aService, Registry } from '../builders.ts'

test.each([1, 2, 3])(
  'the checks in one state are those of the whole list, also after a restore, seed %i',
  (seed) => {
    const { below } = seededRandom(seed)
    const pick = <T>(...choices: readonly T[]): T => choices[below(choices.length)] as T
    const registry = new Registry()
    const checksIn = (state: 'any' | 'warning' | 'critical') =>
      registry.store.checksInState(state).run().value
    for (let step = 0; step < 600; step++) {
      const node = aNode({ name: pick('a', 'A', 'B', 'c', 'é', '😀', '\uffee'), id: pick('', '', 'one') })
      const service = aService()
      const status = pick('passing', 'passing', 'passing', 'warning', 'critical')
      const check = aCheck({ id: pick('x', 'y'), serviceId: pick('', service.id), status })
      const action = below(20)
      if (action === 0) registry.restore()
      else if (action === 1) registry.deregister(node.name)
      else if (action < 5)
        registry.deregister(node.name, pick<object>({ checkId: check.id }, { serviceId: service.id }))
      else registry.register({ node, service, checks: [check] })
      if (below(2) === 0) continue
      const state = pick('warning', 'critical')
      expect(checksIn(state)).toEqual(checksIn('any').filter((each) => each.status === state))
    }
  },
)
