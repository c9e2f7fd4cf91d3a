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

test.each([
  { ms: 0.00001, wholeMs: 0 },
  { ms: 1_500.5, wholeMs: 1_501 },
  { ms: -1_000, wholeMs: 0 },
  { ms: Infinity, wholeMs: Number.MAX_SAFE_INTEGER },
])('snapshots with a stabilization time of $ms ms can be read', ({ ms, wholeMs }) => {
  const state = newStore()
  const settings = anAutopilot({ serverStabilizationMs: ms })
  state.apply(2, { type: 'set-autopilot', settings, cas: undefined })
  const chunks = [...state.snapshot()]
  const restored = (origin: 'log' | 'snapshot', content: readonly Buffer[]): unknown => {
    const other = newStore()
    const restoring = other.restore(origin)
    for (const chunk of content) restoring.add(chunk)
    restoring.finish(3)
    return other.autopilot().run().value
  }
  const value = { ...settings, createIndex: 2, modifyIndex: 2 }
  expect(restored('snapshot', chunks)).toEqual(value)

  // Servers of older releases may have to read the content of a backup.
  const adoption = newStore().adoption(2)
  const adopted = chunks.flatMap((chunk) => [...adoption.add(chunk)])
  expect(restored('log', adopted)).toEqual({ ...value, serverStabilizationMs: wholeMs })
})
