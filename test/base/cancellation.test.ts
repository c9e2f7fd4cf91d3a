import { expect, test } from 'vitest'
import { Cancellation } from '../../src/base/cancellation.ts'

test.each([
  ['+a', 'a'],
  ['+a +a', 'a'],
  ['+a -a', ''],
  ['+a +b +c -b', 'ac'],
  ['+a +b -a +c', 'bc'],
  ['+a -a +b -a', 'b'],
])('after %s, a cancellation calls %j once, in that order', (steps, expected) => {
  const cancellation = new Cancellation()
  let called = ''
  const listeners = new Map(['a', 'b', 'c'].map((name) => [name, () => void (called += name)]))
  const removals = new Map<string, () => void>()
  for (const [sign, name = ''] of steps.split(' ')) {
    if (sign === '+') removals.set(name, cancellation.onCancel(listeners.get(name) as () => void))
    else removals.get(name)?.()
  }
  cancellation.cancel()
  cancellation.cancel()
  expect(called).toBe(expected)
})
