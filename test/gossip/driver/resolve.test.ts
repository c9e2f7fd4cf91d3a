import { expect, test } from 'vitest'
import { seededRandom } from '../../../src/base/random.ts'
import { lookupAll } from '../../../src/gossip/driver/resolve.ts'

const addresses = (count: number): string[] => Array.from({ length: count }, (_, at) => `10.0.0.${at}`)

test('a join finds all addresses of a name whose answers have three at random', async () => {
  const random = seededRandom(1)
  const sample = async (): Promise<string[]> => {
    const first = 3 * random.below(3)
    return addresses(9).slice(first, first + 3)
  }
  expect((await lookupAll('consul.service.consul', sample)).toSorted()).toEqual(addresses(9))
})

test.each([
  [1, 1],
  [3, 2],
  [5, 1],
])('a name with %i fixed addresses takes %i lookups', async (count, expected) => {
  let lookups = 0
  await lookupAll('servers.example', async () => (lookups++, addresses(count)))
  expect(lookups).toBe(expected)
})
