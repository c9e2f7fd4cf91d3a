import * as fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { objectsIn } from '../../src/consul-rpc/subscribe/rows.ts'

const textsOf = (rows: readonly object[]): string[] => rows.map((row) => JSON.stringify(row))

test('free-form JSON within a row does not begin another', () => {
  const Config = { list: [{}, { Node: {} }], text: '},{"Node":{\\' }
  const rows = [{ Node: {}, Service: { Proxy: { Config } } }, { Node: {} }]
  expect(objectsIn(JSON.stringify(rows))).toEqual(textsOf(rows))
})

test('the rows of a list are the same whatever rows are known', async () => {
  const awkward = fc.string({ unit: fc.constantFrom('{', '}', '"', '\\', ',', 'é'), maxLength: 4 })
  const row = fc.dictionary(awkward, fc.oneof(awkward, fc.jsonValue({ maxDepth: 2 })), { maxKeys: 2 })
  const lists = fc
    .array(row, { maxLength: 12 })
    .chain((all) => fc.tuple(fc.subarray(all), fc.shuffledSubarray(all), fc.subarray(all)))
  await fc.assert(
    fc.property(lists, ([rows, shuffled, ordered]) => {
      for (const known of [[], shuffled, ordered]) {
        expect(objectsIn(`${JSON.stringify(rows)}\n`, textsOf(known))).toEqual(textsOf(rows))
      }
    }),
    { seed: 32, numRuns: 500 },
  )
})

test('only rows near a change are scanned', () => {
  const before = Array.from({ length: 5_000 }, (_, at) => ({ id: 10_000 + at }))
  // One changed row, twenty new ones and twenty removed ones, far apart.
  const added = Array.from({ length: 20 }, (_, at) => ({ id: 20_000 + at }))
  const after = before
    .with(5, { id: 30_000 })
    .toSpliced(4_000, 20)
    .toSpliced(2_000, 0, ...added)
  const [list, known] = [JSON.stringify(after), textsOf(before)]
  const scan = vi.spyOn(String.prototype, 'charCodeAt')
  const rows = objectsIn(list, known)
  const scanned = scan.mock.calls.length
  scan.mockRestore()
  expect(rows).toEqual(textsOf(after))
  expect(scanned).toBeLessThan(50 * '{"id":10000}'.length)
})

test('a list that ends within a row is an error', () => {
  expect(() => objectsIn('[{"a":"}')).toThrow('the list ends within a row')
})
