/** Whoever waits has an index and nothing else: it must move with every answer. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { ask, registryWorld } from '../support/api-world.ts'

const questions = [
  'catalog/nodes?node-meta=rack:1',
  'catalog/services',
  'catalog/services?node-meta=rack:1',
  'catalog/services?filter=ServicePort==1',
  'catalog/service/web?tag=new',
  'catalog/node/a',
  'catalog/node-services/a?filter=Port==1',
  'health/service/web?passing&node-meta=rack:1',
  'health/node/a',
  'health/checks/web?node-meta=rack:1',
  'health/state/critical',
  'internal/ui/services',
  'internal/ui/nodes',
  'internal/ui/node/a',
  'session/node/a',
]

const some = <T>(...values: readonly T[]): fc.Arbitrary<T> => fc.constantFrom(...values)
const node = {
  Node: some('a', 'A', 'b'),
  Address: some('10.0.0.1', '10.0.0.2'),
  NodeMeta: some({ rack: '1' }, { rack: '2' }),
  ID: some('', '11111111-2222-3333-4444-555555555555'),
}
const Service = fc.record({
  ID: some('1', '2'),
  Service: some('web', 'Web', 'db'),
  Tags: some([], ['new']),
  Port: some(1, 2),
  Meta: some({}, { 'external-source': 'nomad' }),
})
const Check = fc.record({
  CheckID: some('c', 'd'),
  Status: some('passing', 'critical'),
  Output: some('', 'x'),
})
const change = fc.oneof(
  fc.tuple(some('catalog/register'), fc.record({ ...node, Service }, { noNullPrototype: true })),
  fc.tuple(some('catalog/register'), fc.record({ ...node, Check }, { noNullPrototype: true })),
  fc.tuple(
    some('catalog/deregister'),
    fc.record({ Node: node.Node, ServiceID: some('', '1'), CheckID: some('', 'c') }),
  ),
  fc.tuple(some('session/create'), fc.record({ Node: node.Node, NodeChecks: some([]) })),
)

test('an answer that is another one has a higher index', async () => {
  await fc.assert(
    fc.property(fc.array(change, { minLength: 10, maxLength: 30 }), async (changes) => {
      const { api } = registryWorld()
      const before = new Map<string, { readonly index: number; readonly text: string }>()
      for (const [path, body] of changes) {
        await ask(api, `PUT /v1/${path}`, { body })
        for (const question of questions) {
          const { headers, text } = await ask(api, `GET /v1/${question}`)
          const index = Number(headers['X-Consul-Index'])
          const last = before.get(question)
          if (last && last.text !== text) expect(index, question).toBeGreaterThan(last.index)
          before.set(question, { index, text })
        }
      }
    }),
    { seed: 1, numRuns: 30 },
  )
})

test('a new port moves the index of the list of services, as gateways expect', async () => {
  const { api } = registryWorld()
  const indexWith = async (Port: number): Promise<number> => {
    const body = { Node: 'a', Address: '10.0.0.1', Service: { Service: 'web', Port } }
    await ask(api, 'PUT /v1/catalog/register', { body })
    return Number((await ask(api, 'GET /v1/catalog/services')).headers['X-Consul-Index'])
  }
  const first = await indexWith(1)
  expect(await indexWith(1)).toBe(first)
  expect(await indexWith(2)).toBeGreaterThan(first)
})
