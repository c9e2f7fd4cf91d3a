import { expect, test } from 'vitest'
import { newestLevel } from '../../src/domain/format-level.ts'
import { encodeFrames, FrameReader } from '../../src/state/snapshot/frames.ts'
import { kinds, type Head } from '../../src/state/snapshot/snapshot-format.ts'
import { formatLevelTopic, type StateStore, type Command } from '../../src/state/index.ts'
import { newStore } from '../support/new-store.ts'

const raise = (level: number): Command => ({ type: 'raise-format-level', level })
const put: Command = { type: 'kv-set', key: 'a', value: Buffer.from('1'), flags: 0, cas: undefined }

function stateAfter(...log: readonly Command[]): StateStore {
  const state = newStore()
  for (const [at, command] of log.entries()) state.apply(at + 1, command)
  return state
}

function headOf(state: StateStore): Head {
  let head: Head | undefined
  const bytes = Buffer.concat([...state.snapshot()])
  new FrameReader((kind, body) => {
    if (kind === kinds.head) head = body as Head
  }).add(bytes)
  return head as Head
}

function restore(state: StateStore, origin: 'log' | 'snapshot', chunks: Iterable<Buffer>): void {
  const restoring = state.restore(origin)
  for (const chunk of chunks) restoring.add(chunk)
  restoring.finish(100)
}

test('a cluster starts at level 1, and its level never falls', () => {
  const state = stateAfter(put)
  expect(state.formatLevel).toBe(1)
  let seen = 0
  state.watch([formatLevelTopic], () => (seen += 1))
  expect([raise(2), raise(1), raise(2)].map((command, at) => state.apply(at + 2, command))).toEqual([
    { done: true },
    { done: false },
    { done: false },
  ])
  state.flush()
  expect([state.formatLevel, seen]).toEqual([2, 1])
})

test('a server stops at a level that it does not support', () => {
  expect(() => stateAfter(raise(newestLevel + 1))).toThrow(
    `format level ${newestLevel + 1}, but this version supports only up to ${newestLevel}; update this server`,
  )
})

test('a snapshot has the format of the level, and restores the level', () => {
  expect(headOf(stateAfter(put)).format).toBe(1)
  const raised = stateAfter(put, raise(2))
  expect(headOf(raised).format).toBe(2)
  const state = newStore()
  restore(state, 'snapshot', raised.snapshot())
  expect(state.formatLevel).toBe(2)
})

test('a state restored through the log must be readable for all servers', () => {
  const [old, raised] = [stateAfter(put), stateAfter(put, raise(2))]
  expect(() => restore(old, 'log', raised.snapshot())).toThrow(
    'format 2, which this version does not support',
  )
  // The level rose after this snapshot was saved.
  restore(raised, 'log', old.snapshot())
  expect(raised.formatLevel).toBe(2)
})

test('records and formats of a later release are refused with a clear error', () => {
  const head = headOf(stateAfter(put))
  const withHead = (format: number) => encodeFrames([[kinds.head, { ...head, format }]])
  const state = newStore()
  expect(() => restore(state, 'snapshot', withHead(newestLevel + 1))).toThrow('update this server')
  expect(() => restore(state, 'snapshot', withHead(0))).toThrow('format 0')
  const unknown = encodeFrames([
    [kinds.head, head],
    [99, {}],
  ])
  expect(() => restore(state, 'snapshot', unknown)).toThrow('records of kind 99, which this version does not')
})
