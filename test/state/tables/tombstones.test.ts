import { expect, test } from 'vitest'
import { newStore } from '../../support/new-store.ts'

test('a state knows whether it has tombstones to reap', () => {
  const state = newStore()
  state.apply(2, { type: 'kv-set', key: 'a', value: Buffer.from('1'), flags: 0, cas: undefined })
  state.apply(3, { type: 'kv-delete', key: 'a', recurse: false, cas: undefined })
  expect([state.hasTombstones(2), state.hasTombstones(3)]).toEqual([false, true])
  state.apply(4, { type: 'reap-tombstones', upTo: 3, atMost: 10 })
  expect(state.hasTombstones(4)).toBe(false)
})
