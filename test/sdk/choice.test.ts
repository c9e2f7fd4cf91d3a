import { expect, test } from 'vitest'
import { Choice } from '../../sdk/src/discovery/choice.ts'

const place = (host: string, weight = 1, zone = '') => ({ host, weight, zone })

function picks(choice: Choice<ReturnType<typeof place>>, count: number): string {
  return Array.from({ length: count }, () => choice.next()?.host ?? '-').join('')
}

test('each instance gets its share by weight, evenly spread', () => {
  const choice = new Choice<ReturnType<typeof place>>()
  choice.update([place('a', 3), place('b'), place('c', 0)], '')
  expect(picks(choice, 8)).toBe('aabaaaba')
  expect(picks(new Choice(), 1)).toBe('-')
})

test('instances in the own zone are preferred as long as there are any', () => {
  const choice = new Choice<ReturnType<typeof place>>()
  const far = [place('a', 1, 'x'), place('b', 1, 'y')]
  choice.update([...far, place('c', 1, 'z')], 'z')
  expect(picks(choice, 3)).toBe('ccc')
  choice.update(far, 'z')
  expect(picks(choice, 4)).toBe('abab')
})

test('an instance that could not be reached rests, unless there is no other', () => {
  let nowMs = 0
  const choice = new Choice<ReturnType<typeof place>>(() => nowMs)
  choice.update([place('a'), place('b')], '')
  choice.rest('a')
  expect(picks(choice, 2)).toBe('bb')
  expect(choice.next(new Set(['b']))?.host).toBe('a')
  choice.rest('b')
  expect(new Set(picks(choice, 4))).toEqual(new Set('ab'))
  nowMs = 5_000
  expect(new Set(picks(choice, 4))).toEqual(new Set('ab'))
  expect(choice.next(new Set(['a', 'b']))).toBeUndefined()
})

test('weight 0 gets no requests, also in the own zone, unless nobody else can take them', () => {
  const choice = new Choice<ReturnType<typeof place>>()
  choice.update([place('a', 0, 'z'), place('b', 1, 'x')], 'z')
  expect(picks(choice, 3)).toBe('bbb')
  expect(choice.next(new Set(['b']))?.host).toBe('a')
})
