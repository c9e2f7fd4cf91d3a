import { expect, test } from 'vitest'
import { seededRandom } from '../../../src/base/random.ts'
import { aNode, aService, Registry } from '../builders.ts'

test.each([1, 2, 3])(
  'the counts agree with a pass over the catalog, also after a restore, seed %i',
  (seed) => {
    const { below } = seededRandom(seed)
    const pick = <T>(...choices: readonly T[]): T => choices[below(choices.length)] as T
    const registry = new Registry()
    for (let step = 0; step < 400; step++) {
      // A known ID under another name renames the node, and another spelling rewrites its services.
      const node = aNode({ name: pick('a', 'A', 'b', 'c'), id: pick('', 'one', 'two') })
      const service = aService({
        id: `id-${below(6)}`,
        name: pick('web', 'Web', 'db', 'consul'),
        kind: pick('', '', 'connect-proxy', 'mesh-gateway'),
        ...(below(3) === 0 && { connect: { native: true } }),
      })
      const action = below(20)
      if (action === 0) registry.restore()
      else if (action === 1) registry.deregister(node.name)
      else if (action < 6) registry.deregister(node.name, { serviceId: service.id })
      else registry.register({ node, service, skipNodeUpdate: action > 10 })

      const { index, value: nodes } = registry.store.nodesWithServices().run()
      const all = nodes.flatMap(({ services }) => services)
      const kinds = Map.groupBy(all, ({ kind }) => kind)
      expect(registry.store.catalogCounts().run()).toEqual({
        index,
        value: {
          nodes: nodes.length,
          services: new Set(all.map(({ name }) => name.toLowerCase())).size,
          instances: all.length,
          byKind: new Map([...kinds].map(([kind, each]) => [kind, each.length])),
          native: all.filter(({ connect }) => connect?.native).length,
          billable: all.filter(({ kind, name }) => kind === '' && name !== 'consul').length,
        },
      })
    }
  },
)
