/** Lists of more keys than can be read at once without blocking. */
import { describe, expect, test } from 'vitest'
import { seededRandom } from '../../src/base/random.ts'
import { type StateStore, type KvRecord, type Query } from '../../src/state/index.ts'
import { Registry } from './builders.ts'
import { newStore } from '../support/new-store.ts'

const many = 10_000

function filled(count = many): Registry {
  const registry = new Registry()
  for (let at = 0; at < count; at += 1) registry.set(`a/${at % 10}/${at}`)
  registry.set('b')
  return registry
}

const prepared = (query: Query<unknown>): number => [...(query.prepare?.() ?? [])].length

test('pages contain the same as the list, as of the time of the request', () => {
  const registry = filled()
  const { store } = registry
  const queries = [
    store.kvList(''),
    store.kvList('a/'),
    store.kvKeys('a/', ''),
    store.kvKeys('', '/'),
    store.kvKeys('a/', '/'),
    store.kvKeys('a/1', '/'),
    store.kvKeys('a/', '1'),
  ]
  for (const { key, run, pages, prepare } of queries) {
    for (const _ of prepare?.() ?? []);
    const { value } = run()
    const later = pages()
    registry.set('a/0/new')
    registry.delete('a/0/0')
    const shown = later ? [...later].flat() : value
    expect(shown, key).toEqual(value)
    registry.delete('a/0/new')
    registry.set('a/0/0')
  }
  expect([...(store.kvKeys('a/', '/').pages() ?? [])].flat()).toEqual(
    Array.from({ length: 10 }, (_, at) => `a/${at}/`),
  )
})

test('a long list is measured in steps and only once, whatever changes in the meantime', () => {
  const registry = filled()
  const { store } = registry
  const list = store.kvList('a/')
  const steps = list.prepare?.()?.[Symbol.iterator]()
  steps?.next()
  registry.set('a/0/0', 'changed')
  registry.set('a/new')
  const { index } = registry
  registry.set('b', 'of no interest')
  let count = 1
  while (!steps?.next().done) count += 1
  expect(count).toBeGreaterThan(1)
  expect(prepared(list)).toBe(0)
  expect(list.run().index).toBe(index)
  expect(list.run().value).toHaveLength(many + 1)
  registry.delete('a/5/5')
  expect([prepared(list), list.run().index]).toEqual([0, registry.index])
  registry.delete('a/', { recurse: true })
  expect(list.run()).toEqual({ index: registry.index, value: [] })
  expect(list.pages()).toBeUndefined()
})

test('the next request sweeps the remains of many deleted keys in steps, without waking anyone', () => {
  const registry = filled()
  const { store } = registry
  registry.delete('a/', { recurse: true })
  const [list, other] = [store.kvList('a/'), store.kvList('b')]
  const bytes = Buffer.concat([...store.snapshot()])
  expect(prepared(other)).toBe(0)
  expect(prepared(list)).toBeGreaterThan(5)
  expect(prepared(list)).toBe(0)
  expect(list.run()).toEqual({ index: registry.index, value: [] })
  expect(Buffer.concat([...store.snapshot()]).equals(bytes)).toBe(true)
})

test('a server that restored a snapshot gives long and short lists the same indexes', () => {
  const registry = filled()
  const { store } = registry
  const random = seededRandom(1)
  const prefixes = ['', 'a/', 'a/1/', 'a/1/1', 'b', 'never/']
  const answers = (of: StateStore): unknown =>
    prefixes.map((prefix) => {
      const { index, value } = of.kvList(prefix).run()
      return [prefix, index, value.length]
    })
  for (let round = 0; round < 12; round += 1) {
    const key = `a/${random.below(10)}/${random.below(many)}`
    if (round === 6) registry.delete('a/1/', { recurse: true })
    else if (round === 9) registry.delete('a/', { recurse: true })
    else if (round % 2 === 0) registry.set(key, `round ${round}`)
    else registry.delete(key)
    if (round === 11) registry.reap()
    const restored = newStore()
    const restoring = restored.restore()
    for (const chunk of store.snapshot()) restoring.add(chunk)
    restoring.finish(registry.index)
    expect(answers(restored), `round ${round}`).toEqual(answers(store))
  }
})

describe('a prefix without keys', () => {
  const follow = (registry: Registry, query: Query<readonly (KvRecord | string)[]>): (() => number) => {
    let woken = 0
    const wait = (): void => {
      const { topics, busyTopics = [] } = query
      registry.store.watch([...topics, ...busyTopics], () => {
        woken += 1
        wait()
      })
    }
    wait()
    return () => woken
  }

  test('returns the latest write or delete of any key, and such changes wake its clients', () => {
    const registry = filled(3)
    const { store } = registry
    const queries = [store.kvList('none/'), store.kvKeys('none/', '/')]
    const woken = queries.map((query) => follow(registry, query))
    const steps = [
      () => registry.set('b', 'new'),
      () => registry.delete('b'),
      () => registry.delete('a/', { recurse: true }),
      () => registry.set('none/of/them'),
      () => registry.delete('none/of/them'),
    ]
    for (const [at, step] of steps.entries()) {
      step()
      expect(queries.map((query) => query.run().index)).toEqual([registry.index, registry.index])
      expect(woken.map((count) => count())).toEqual([at + 1, at + 1])
    }
    const { index } = registry
    registry.reap()
    expect(queries.map((query) => query.run().index)).toEqual([index, index])
  })

  test('waits for its own changes only once it has a key, also in streams', () => {
    const registry = filled(3)
    registry.set('none/one')
    const woken = follow(registry, registry.store.kvList('none/'))
    const { index } = registry
    registry.set('b', 'new')
    expect([woken(), registry.store.kvList('none/').run().index]).toEqual([0, index])
    expect(registry.store.keyChanges('empty/', { recurse: true }).topics).toEqual(['kv-prefix:empty/'])
  })
})
