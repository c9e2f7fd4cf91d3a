import { expect, test } from 'vitest'
import { SharedAnswers } from '../../../src/gossip/driver/shared-answers.ts'

test.each([
  [100_000, [1, 2, 1, 3]],
  [1_000, [1, 2, 3, 4]],
])('only joins that wait together share a state, if it has %i bytes: %j', (bytes, versions) => {
  let version = 0
  const answers = new SharedAnswers(() => Buffer.alloc(bytes, ++version))
  const [first, second, periodic] = [answers.reserve(), answers.reserve(), answers.reserve()]
  const states = [first(true), answers.reserve()(true), second(true), periodic(false)]
  expect(states.map((state) => state[0])).toEqual(versions)
})
