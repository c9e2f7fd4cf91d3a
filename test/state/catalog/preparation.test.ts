import { expect, test } from 'vitest'
import { Preparation } from '../../../src/state/catalog/preparation.ts'

test('all that wait for a long list share the work, and none of them repeats it', () => {
  const items = Array.from({ length: 1_000 }, (_, at) => at)
  const created: number[] = []
  let lists = 0
  const preparation = new Preparation<number>(100, (item) => created.push(item))
  const steps = (): Iterable<unknown> | undefined =>
    preparation.steps(items.length, () => {
      lists += 1
      return items
    })
  // As in the event loop, each takes a step in turn.
  const waiting = Array.from({ length: 50 }, () => steps()?.[Symbol.iterator]())
  let rounds = 0
  for (let left = waiting; left.length > 0; rounds += 1)
    left = left.filter((each) => each?.next().done === false)
  expect({ created, lists }).toEqual({ created: items, lists: 1 })
  expect(rounds).toBeLessThan(5)
  expect(steps()).toBeUndefined()
})
