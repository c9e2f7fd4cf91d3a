import { expect, test } from 'vitest'
import { Fact } from './fact.ts'

function newFact() {
  const clock = { nowMs: 0 }
  return { clock, fact: new Fact(clock, 'first') }
}

test('the old value is possible until a write is acknowledged, and for answers of that age', () => {
  const { clock, fact } = newFact()
  const { confirm } = fact.propose('second')
  expect(fact.now).toEqual(['first', 'second'])
  clock.nowMs = 10
  confirm()
  expect(fact.now).toEqual(['second'])
  expect(fact.since(10)).toEqual(['first', 'second'])
  expect(fact.since(11)).toEqual(['second'])
})

test('either of two overlapping writes may be the last', () => {
  const { clock, fact } = newFact()
  const confirmations = [fact.propose('one'), fact.propose('other')]
  clock.nowMs = 10
  for (const { confirm } of confirmations) confirm()
  expect(fact.now).toEqual(['one', 'other'])
})

test('a refused write was never possible', () => {
  const { fact } = newFact()
  fact.propose('refused').withdraw()
  expect(fact.since(-Infinity)).toEqual(['first'])
})

test('a write without an answer may take effect after later ones', () => {
  const { clock, fact } = newFact()
  fact.propose('lost')
  clock.nowMs = 10
  fact.propose('later').confirm()
  expect(fact.now).toEqual(['lost', 'later'])
})
