import { expect, test } from 'vitest'
import { metadataTopic } from '../../src/state/index.ts'
import { newStore } from '../support/new-store.ts'

test('the first value of a metadata field is kept, and reported once', () => {
  const state = newStore()
  const seen: (string | undefined)[] = []
  state.watch([metadataTopic], () => seen.push(state.metadata('cluster-id')))
  expect(state.metadata('cluster-id')).toBeUndefined()
  expect(state.apply(2, { type: 'set-metadata', key: 'cluster-id', value: 'first' })).toEqual({ done: true })
  expect(state.apply(3, { type: 'set-metadata', key: 'cluster-id', value: 'second' })).toEqual({
    done: false,
  })
  state.flush()
  expect(seen).toEqual(['first'])
})
