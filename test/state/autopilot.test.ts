import { expect, test } from 'vitest'
import { anAutopilot } from './builders.ts'
import { newStore } from '../support/new-store.ts'

test('the settings of autopilot are replaced as a whole, with compare-and-set if requested', () => {
  const state = newStore()
  const seen: number[] = []
  expect(state.autopilot().run()).toEqual({ index: 1, value: undefined })
  const write = (index: number, minQuorum: number, cas?: number) =>
    state.apply(index, { type: 'set-autopilot', settings: anAutopilot({ minQuorum }), cas })

  expect(write(5, 3, 0)).toEqual({ done: true })
  state.watch(state.autopilot().topics, () => seen.push(state.autopilot().run().index))
  expect(write(6, 4, 0)).toEqual({ done: false })
  expect(write(7, 5, 5)).toEqual({ done: true })
  state.flush()
  expect(seen).toEqual([7])
  expect(state.autopilot().run().value).toEqual({
    ...anAutopilot({ minQuorum: 5 }),
    createIndex: 5,
    modifyIndex: 7,
  })
})

test.each([0.00001, 1_500.5, -1_000, Infinity])(
  'snapshots with a stabilization time of %d ms can be read',
  (ms) => {
    const state = newStore()
    const settings = anAutopilot({ serverStabilizationMs: ms })
    state.apply(2, { type: 'set-autopilot', settings, cas: undefined })
    const other = newStore()
    const restoring = other.restore()
    for (const chunk of state.snapshot()) restoring.add(chunk)
    restoring.finish(3)
    expect(other.autopilot().run().value).toEqual({ ...settings, createIndex: 2, modifyIndex: 2 })
  },
)
