/** Whether the kept versions contain all of a change. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { runSteps } from '../../src/base/steps.ts'
import type { Operation, StateStore } from '../../src/state/index.ts'
import { findChangeSet, newestChangeSets } from '../../src/state/tables/key-change-sets.ts'
import { isFull } from '../support/full.ts'
import { newStore } from '../support/new-store.ts'

const keys = ['p/a', 'p/b', 'p/c', 'p/d', 'q']
const operation = fc
  .tuple(fc.constantFrom('set', 'set', 'delete'), fc.constantFrom(...keys), fc.nat(9))
  .map(([verb, key, value]): Operation => ({
    on: 'key',
    verb,
    key,
    value: Buffer.from(`${value}`),
    flags: 0,
    session: '',
    index: 0,
  }))
const transaction = fc.array(operation, { minLength: 1, maxLength: 4 })
const step = fc.oneof(
  { weight: 8, arbitrary: transaction },
  fc.constantFrom('save' as const, 'restore' as const),
)
const anyLimits = fc.record({
  perKey: fc.integer({ min: 1, max: 5 }),
  bytes: fc.integer({ min: 2_000, max: 20_000 }),
})

const snapshotOf = (store: StateStore): Buffer => Buffer.concat([...store.snapshot()])

function restored(snapshot: Buffer, index: number): StateStore {
  const store = newStore()
  const restore = store.restore()
  restore.add(snapshot)
  restore.finish(index)
  return store
}

function storeWith(limits: { perKey: number; bytes: number }): StateStore {
  const store = newStore()
  store.apply(2, { type: 'raise-format-level', level: 3 })
  store.apply(3, { type: 'limit-key-versions', limits })
  return store
}

async function find(store: StateStore, index: number) {
  const wanted = { prefix: 'p/', index, perKey: store.versionLimits.perKey, isReadable: () => true }
  const found = await runSteps(findChangeSet(store.kvEdits().run().value, wanted), 1)
  if (!found) return undefined
  const rows = [...found.set.keys].map(([key, { before, after }]) => [
    key,
    before?.value?.toString(),
    after?.value?.toString(),
  ])
  return {
    gaps: found.gaps,
    rows: rows
      .filter(([, before, after]) => before !== after)
      .map(String)
      .sort(),
  }
}

test('a complete change agrees with an unbounded log, under eviction and restores, and on every server', async () => {
  const seen = { complete: 0, cut: 0 }
  const property = fc.property(
    anyLimits,
    fc.array(step, { minLength: 5, maxLength: 25 }),
    async (limits, steps) => {
      let [store, index, log] = [storeWith(limits), 3, new Map<number, string[]>()]
      let backup = { snapshot: snapshotOf(store), log: new Map(log) }
      const valueOf = (key: string): string | undefined => store.kv(key).run().value?.value?.toString()
      for (const each of steps) {
        if (each === 'save') backup = { snapshot: snapshotOf(store), log: new Map(log) }
        else if (each === 'restore') [store, log] = [restored(backup.snapshot, ++index), new Map(backup.log)]
        else {
          const old = keys.slice(0, -1).map((key) => [key, valueOf(key)] as const)
          store.apply(++index, { type: 'transaction', operations: each }, 100)
          log.set(
            index,
            old
              .filter(([key, value]) => valueOf(key) !== value)
              .map((row) => String([...row, valueOf(row[0])])),
          )
        }
      }
      const follower = restored(snapshotOf(store), index)
      for (let change = 4; change <= index; change++) {
        const found = await find(store, change)
        expect(await find(follower, change)).toEqual(found)
        if (!log.has(change)) expect(found).toBeUndefined()
        if (found?.gaps.length === 0) {
          expect(found.rows).toEqual(log.get(change))
          seen.complete++
        } else if (found && found.rows.length !== log.get(change)?.length) seen.cut++
      }
    },
  )
  await fc.assert(property, { seed: 1, numRuns: isFull ? 3_000 : 200 })
  expect(Math.min(seen.complete, seen.cut)).toBeGreaterThan(50)
})

test('a scan can pause at every row, also outside the prefix', () => {
  const store = storeWith({ perKey: 20, bytes: 100_000 })
  for (let at = 4; at < 24; at++)
    store.apply(at, { type: 'kv-set', key: `q/${at}`, value: Buffer.alloc(1), flags: 0, cas: undefined }, 100)
  const edits = store.kvEdits().run().value
  expect([...newestChangeSets(edits, 'p/', 1)]).toHaveLength(20)
  expect([
    ...findChangeSet(edits, { prefix: 'p/', index: 5, perKey: 20, isReadable: () => true }),
  ]).toHaveLength(20)
})
