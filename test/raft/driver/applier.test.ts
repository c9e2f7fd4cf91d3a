import { setImmediate as nextTurn } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { EntryType, type Entry } from '../../../src/raft/core/types.ts'
import { Applier } from '../../../src/raft/driver/applier.ts'

const entryAt = (index: number): Entry => ({ index, term: 1, type: EntryType.command, data: Buffer.alloc(1) })

test('entries that were read from the store are released once they are applied', async () => {
  const stored = [entryAt(1), entryAt(2)]
  const payloads = stored.map(({ data }) => new WeakRef(data))
  const applier = new Applier({
    core: { entries: (index: number) => [entryAt(index)] },
    old: { read: () => Promise.resolve(stored.splice(0)) },
    machine: { apply() {}, flush() {} },
    clock: { nowMs: () => 0 },
    proposals: { settle() {} },
  } as never)
  await applier.read()
  applier.advance(3)
  await nextTurn()
  setFlagsFromString('--expose-gc')
  runInNewContext('gc()')
  expect(payloads.map((payload) => payload.deref())).toEqual([undefined, undefined])
  expect(applier.applied).toBe(3)
})
