/** An answer, updated with every later change, equals the next answer. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type StateStore, type Followed, type KvRecord, type ServiceInstance } from '../../src/state/index.ts'
import { anyCommand } from './any-command.ts'
import { Registry } from './builders.ts'
import { newStore } from '../support/new-store.ts'

/** Collects the changes, and the index that they reach. */
class Mirror<Change extends { readonly index: number }, Row> {
  readonly rows = new Map<string, Row>()
  readonly #changes: Followed<Change>
  readonly #take: (rows: Map<string, Row>, change: Change) => void
  #place = 0

  constructor(changes: Followed<Change>, take: (rows: Map<string, Row>, change: Change) => void) {
    this.#changes = changes
    this.#take = take
  }

  catchUp(index: number): void {
    for (const change of this.#changes.after(this.#place) ?? []) this.#take(this.rows, change)
    this.#place = index
  }
}

function put<Row>(rows: Map<string, Row>, name: string, row: Row | undefined): void {
  if (row === undefined) rows.delete(name)
  else rows.set(name, row)
}

const placeOf = (node: string, id: string): string => `${node.toLowerCase()} ${id}`

function mirrorsOf(store: StateStore) {
  return {
    keys: new Mirror(store.keyChanges('a', { recurse: true }), (rows: Map<string, KvRecord>, change) => {
      expect(change.before).toBe(rows.get(change.key))
      put(rows, change.key, change.after)
    }),
    key: new Mirror(store.keyChanges('a/b', { recurse: false }), (rows: Map<string, KvRecord>, change) =>
      put(rows, change.key, change.after),
    ),
    instances: new Mirror(
      store.instanceChanges('web'),
      (rows: Map<string, ServiceInstance>, { node, id, after }) => put(rows, placeOf(node, id), after),
    ),
    services: new Mirror(store.serviceChanges(), (rows: Map<string, readonly string[]>, { service, tags }) =>
      put(rows, service, tags),
    ),
  }
}

function compare(store: StateStore, { keys, key, instances, services }: ReturnType<typeof mirrorsOf>): void {
  const listed = store.kvList('a').run().value
  expect(keys.rows).toEqual(new Map(listed.map((record) => [record.key, record])))
  const one = store.kv('a/b').run().value
  expect([...key.rows.values()]).toEqual(one ? [one] : [])
  const found = store.instances('web').run().value
  expect(instances.rows).toEqual(
    new Map(found.map((instance) => [placeOf(instance.service.node, instance.service.id), instance])),
  )
  expect(services.rows).toEqual(store.services().run().value)
}

test('the changes since an answer lead to the next answer, however often they are read', async () => {
  await fc.assert(
    fc.property(fc.array(anyCommand, { maxLength: 40 }), fc.integer({ min: 1, max: 9 }), (commands, pace) => {
      const store = newStore()
      const mirrors = mirrorsOf(store)
      for (const [at, command] of commands.entries()) {
        store.apply(at + 2, command)
        if (at % pace > 0) continue
        for (const mirror of Object.values(mirrors)) mirror.catchUp(at + 2)
        compare(store, mirrors)
      }
    }),
    { seed: 1, numRuns: 300 },
  )
})

test('a gap in the history is reported, but not for topics that did not change', () => {
  const registry = new Registry()
  registry.set('quiet')
  registry.set('busy')
  const { index, store } = registry
  for (let count = 0; count < 10_000; count++) registry.set('busy', String(count))
  const after = (key: string, since: number) => store.keyChanges(key, { recurse: false }).after(since)
  expect(after('busy', index)).toBeUndefined()
  expect(after('quiet', index)).toEqual([])
  expect(after('quiet', 1)).toBeUndefined()
  expect(after('busy', registry.index - 1)).toHaveLength(1)
})

test('large values are dropped from the history earlier', () => {
  const registry = new Registry()
  const long = 'x'.repeat(1_048_576)
  for (let count = 0; count < 40; count++) registry.set('a', `${count}${long}`)
  const after = (since: number) => registry.store.keyChanges('a', { recurse: false }).after(since)
  expect(after(registry.index - 30)).toBeUndefined()
  expect(after(registry.index - 5)).toHaveLength(5)
})
