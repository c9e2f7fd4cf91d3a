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

test.each(['before', 'after'])('a signal that is taken %s the cancellation is aborted', (when) => {
  const cancellation = new Cancellation()
  const early = when === 'before' ? cancellation.signal : undefined
  expect(early?.aborted).not.toBe(true)
  cancellation.cancel()
  expect((early ?? cancellation.signal).aborted).toBe(true)
})

test('the signal keeps the first reason, also if it is taken later', () => {
  const cancellation = new Cancellation()
  const reason = new Error('too slow')
  cancellation.cancel(reason)
  cancellation.cancel(new Error('stopped'))
  expect(cancellation.signal.reason).toBe(reason)
})
