import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { TransientList, TransientMap } from '../../src/base/transient-map.ts'

test('a transient map behaves like a Map, also if it changes during an iteration', async () => {
  const step = fc.tuple(fc.constantFrom('set', 'set', 'delete', 'next', 'iterate'), fc.nat(5))
  const property = fc.property(fc.array(step, { size: 'medium' }), (steps) => {
    const [ours, native] = [new TransientMap<number, number>(), new Map<number, number>()].map((map) => {
      let entries: Iterator<unknown> | undefined
      return steps.map(([action, key], value) => {
        if (action === 'set') map.set(key, value)
        if (action === 'delete') map.delete(key)
        if (action === 'iterate') entries = map[Symbol.iterator]()
        return [action === 'next' && entries?.next(), map.size, map.has(key), map.get(key), [...map.keys()]]
      })
    })
    expect(ours).toEqual(native)
  })
  await fc.assert(property, { seed: 1, numRuns: 50 })
})

test('an iteration over a list skips what was removed meanwhile, and reaches what was added', () => {
  const list = new TransientList<string>()
  const [removeA, removeB] = [list.add('a'), list.add('b'), list.add('c')]
  const seen = []
  for (const value of list) {
    seen.push(value)
    removeA()
    removeB()
    if (value === 'c') list.add('d')
  }
  expect(seen).toEqual(['a', 'c', 'd'])
  expect([...list]).toEqual(['c', 'd'])
})

test('a removal from a list affects only its own entry, however often it runs', () => {
  const list = new TransientList<string>()
  const remove = list.add('same')
  list.add('same')
  remove()
  list.add('same')
  remove()
  expect(list.size).toBe(2)
})
