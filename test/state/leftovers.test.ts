/** What a state remembers of deleted records. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { readSnapshot, type StateStore, type Command } from '../../src/state/index.ts'
import { anyCommand, queryIds } from './any-command.ts'
import { allTables, newStore } from '../support/new-store.ts'

function leftIn(store: StateStore): string[] {
  const left: string[] = []
  const reader = readSnapshot(allTables, ({ type, record }) => {
    left.push(type === 'index' ? (record as { name: string }).name : type)
  })
  for (const chunk of store.snapshot()) reader.add(chunk)
  reader.end()
  return left
}

test('after everything was deleted and reaped, no trace of it remains, whatever happened before', async () => {
  const ending: Command[] = [
    ...['one', 'two'].map((node): Command => ({ type: 'deregister', node, serviceId: '', checkId: '' })),
    ...queryIds.map((id): Command => ({ type: 'set-prepared-query', id, isNew: false, query: undefined })),
    { type: 'kv-delete', key: '', recurse: true, cas: undefined },
    { type: 'end-lock-delays', delays: [] },
    { type: 'reap-tombstones', upTo: 1_000, atMost: 10_000 },
  ]
  const seed = Number(process.env['STATE_SEED'] ?? 1)
  await fc.assert(
    fc.property(fc.array(anyCommand, { maxLength: 40 }), (log) => {
      const store = newStore()
      let index = 1
      for (const command of log) store.apply((index += 1), command)
      for (const command of ending) {
        const delays = store.lockDelays().run().value
        store.apply((index += 1), command.type === 'end-lock-delays' ? { ...command, delays } : command)
      }
      expect(leftIn(store)).toEqual(leftIn(newStore()))
    }),
    { seed, numRuns: 300 },
  )
})
