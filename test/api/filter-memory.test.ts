import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { instanceFields, nodeFields } from '../../src/api/filter/fields.ts'
import { filterFrom } from '../../src/api/filter/filter.ts'
import { memoryOf } from '../../src/system/held-requests.ts'

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc') as () => void

function heapBytes(): number {
  collect()
  return process.memoryUsage().heapUsed
}

test.each([
  ['Node == n12x12345', nodeFields],
  ['ID==a', nodeFields],
  ['Meta.a==b', nodeFields],
  ['not ID==a', nodeFields],
  ['Node.ID==a', instanceFields],
  ['Node.Meta.a==b', instanceFields],
])('a waiting request is charged for all that its filter of many %j keeps', (clause, fields) => {
  const query = Array.from({ length: 8_000 }, () => clause).join(' or ')
  const before = heapBytes()
  const filters = Array.from({ length: 4 }, () => filterFrom(query, fields))
  expect((heapBytes() - before) / filters.length).toBeLessThan(memoryOf({ query }))
})
