/** Deletes of more keys than get individual tombstones. */
import { expect, test } from 'vitest'
import { seededRandom } from '../../../src/base/random.ts'
import { type StateStore, type Command, type Query } from '../../../src/state/index.ts'
import { History } from '../../../src/state/history.ts'
import { StateHash } from '../../../src/state/state-hash.ts'
import { KvTable } from '../../../src/state/tables/kv-table.ts'
import { Watchers } from '../../../src/state/watchers.ts'
import { Registry } from '../builders.ts'
import { newStore } from '../../support/new-store.ts'

const many = 3_000

function filled(): Registry {
  const registry = new Registry()
  for (const key of ['a', 'b', 'other/x']) registry.set(key)
  for (let at = 0; at < many; at += 1) registry.set(`a/${at}`)
  registry.delete('a/7')
  return registry
}

const questions = (store: StateStore): Query<unknown>[] => [
  ...['a', 'b', 'a/', 'a/1', 'a/7', 'a/2999', 'a/new'].map((key) => store.kv(key)),
  ...['', 'a', 'a/', 'a/1', 'other/'].map((prefix) => store.kvKeys(prefix, '/')),
]
const answers = (store: StateStore): unknown[] => questions(store).map((query) => query.run())
const bytesOf = (store: StateStore): Buffer => Buffer.concat([...store.snapshot()])

test('all keys under the prefix disappear at once, and clients that wait for any of them are woken', () => {
  const registry = filled()
  const { store } = registry
  const last = store.kv('b').run().index
  const woken = new Set<string>()
  for (const { key, topics } of questions(store)) store.watch(topics, () => woken.add(key))
  registry.delete('a/', { recurse: true })
  const { index } = registry
  expect(store.kvKeys('', '').run()).toEqual({ index, value: ['a', 'b', 'other/x'] })
  expect(store.kv('a/1').run()).toEqual({ index, value: undefined })
  expect(store.kvList('a/1').run()).toEqual({ index, value: [] })
  expect(store.kv('b').run().index).toBe(last)
  expect(woken).toContain('kv:a/1')
  expect(woken).toContain('kv-keys:1:/')
  for (const key of ['kv:a', 'kv:b', 'kv-keys:1:/other/']) expect(woken).not.toContain(key)
})

test('keys written afterwards remain, while the deleted ones are still being swept', () => {
  const registry = filled()
  registry.delete('a/', { recurse: true })
  expect(registry.set('a/1', 'new', { cas: 0 })).toEqual({ done: true })
  const { index } = registry
  for (let at = 0; at < 20; at += 1) registry.set(`a/1/${at}`, 'new')
  expect(registry.store.kv('a/1').run()).toMatchObject({ index, value: { createIndex: index } })
  expect(registry.store.kvList('a/').run().value).toHaveLength(21)
  registry.reap()
  expect(registry.store.kvList('a/').run().value).toHaveLength(21)
})

test('keys are counted correctly after the sweep, including those that were written again', () => {
  const registry = filled()
  const { store } = registry
  expect(store.sizes().keys).toBe(many + 2)
  registry.delete('a/', { recurse: true })
  for (const key of ['a/1', 'a/2', 'a/new']) registry.set(key, 'new')
  registry.reap()
  expect(store.sizes().keys).toBe(store.kvList('').run().value.length)
  expect(store.sizes().keys).toBe(6)
  const restored = newStore()
  const restoring = restored.restore()
  for (const chunk of store.snapshot()) restoring.add(chunk)
  restoring.finish(registry.index)
  expect(restored.sizes()).toEqual(store.sizes())
})

test('a server that restored a snapshot in the meantime gives the same answers as the others, also after reaping', () => {
  const registry = filled()
  registry.delete('a/', { recurse: true })
  const deleted = registry.index
  const { store } = registry
  const restored = newStore()
  const restoring = restored.restore()
  for (const chunk of store.snapshot()) restoring.add(chunk)
  restoring.finish(registry.index)
  let last = answers(store).map((answer) => (answer as { index: number }).index)
  const steps = [
    () => ({ type: 'kv-set', key: 'a/7', value: Buffer.from('x'), flags: 0, cas: undefined }) as const,
    () => ({ type: 'kv-delete', key: 'a/7', recurse: false, cas: undefined }) as const,
    () => ({ type: 'reap-tombstones', upTo: deleted - 1, atMost: 1 }) as const,
    () => ({ type: 'reap-tombstones', upTo: deleted, atMost: 5 }) as const,
    () => ({ type: 'reap-tombstones', upTo: registry.index, atMost: 5 }) as const,
  ]
  for (const step of steps) {
    const command = step()
    registry.write(command)
    restored.apply(registry.index, command)
    expect(answers(restored)).toEqual(answers(store))
    expect(bytesOf(restored).equals(bytesOf(store))).toBe(true)
    const now = answers(store).map((answer) => (answer as { index: number }).index)
    for (const [at, index] of now.entries()) expect(index).toBeGreaterThanOrEqual(last[at] as number)
    last = now
  }
  expect(store.hasTombstones(registry.index)).toBe(false)
})

test('later log entries sweep the remains of a large delete', () => {
  const registry = filled()
  registry.delete('', { recurse: true })
  expect(registry.store.hasTombstones(0)).toBe(true)
  for (let at = 0; at < 20; at += 1) registry.set('b', String(at))
  expect(registry.store.hasTombstones(0)).toBe(false)
})

test('a second delete takes any number of keys that were written since the first', () => {
  const table = new KvTable(new Watchers(), new StateHash(), new History())
  let index = 1
  const fill = (folder: string, keys: number): void => {
    const fields = { type: 'kv-set', value: Buffer.from('x'), flags: 0, cas: undefined } as const
    for (let at = 0; at < keys; at += 1) table.set({ ...fields, key: `${folder}${at}` }, ++index)
  }
  const empty = (): unknown =>
    table.delete({ type: 'kv-delete', key: 'a/', recurse: true, cas: undefined }, ++index)
  fill('a/1/', many)
  empty()
  // More than a call can have arguments. Nothing is swept in between.
  fill('a/2/', 130_000)
  expect(empty()).toEqual({ done: true })
  expect(table.get('a/2/7')).toEqual({ index, value: undefined })
})

test('deletes have the same effect whether or not the remains of earlier ones have been swept', () => {
  const random = seededRandom(7)
  const one = (prefixes: readonly string[]): string => prefixes[random.below(prefixes.length)] as string
  const prefixes = ['', 'a/', 'a/b/', 'a/b/1', 'a/b/c/', 'd/', 'e/']
  for (let round = 0; round < 4; round += 1) {
    const [lazy, eager] = [new Registry(), new Registry()]
    const write = (command: Command): void => {
      expect(lazy.write(command)).toEqual(eager.write(command))
      for (const _ of eager.store.kvList('').prepare?.() ?? []);
    }
    for (const registry of [lazy, eager]) {
      for (const prefix of ['a/b/', 'a/b/c/', 'd/', 'e/']) {
        for (let at = 0; at < many; at += 1) registry.set(`${prefix}${at}`)
      }
    }
    for (let step = 0; step < 40; step += 1) {
      const key = `${one(prefixes)}${random.below(20)}`
      if (random.below(3) === 0) {
        write({ type: 'kv-delete', key: one(prefixes), recurse: true, cas: undefined })
      } else write({ type: 'kv-set', key, value: Buffer.from('x'), flags: step, cas: undefined })
    }
    expect(lazy.store.hash()).toBe(eager.store.hash())
    expect(bytesOf(lazy.store).equals(bytesOf(eager.store))).toBe(true)
    expect(answers(lazy.store)).toEqual(answers(eager.store))
  }
})
