/** The latest versions of keys, for people who want an earlier one back. */
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type StateStore, type Command, type Operation } from '../../src/state/index.ts'
import { anyCommand, keys } from './any-command.ts'
import { newStore } from '../support/new-store.ts'

const limits = { perKey: 3, bytes: 100_000 }
const level: Command = { type: 'raise-format-level', level: 3 }
const limit: Command = { type: 'limit-key-versions', limits }

function set(key: string, value: string): Command {
  return { type: 'kv-set', key, value: Buffer.from(value), flags: 0, cas: undefined }
}

const remove = (key: string, recurse = false): Command => ({
  type: 'kv-delete',
  key,
  recurse,
  cas: undefined,
})

/** Applies the commands from index 2 on, each at the time 100 + its index. */
function after(...commands: readonly Command[]): StateStore {
  const store = newStore()
  for (const [at, command] of commands.entries()) store.apply(at + 2, command, at + 102)
  return store
}

const shown = (store: StateStore, key: string): unknown[] =>
  store
    .kvVersions(key)
    .run()
    .value.map(({ value, isDeletion, index, writtenAt }) => [
      isDeletion ? 'deleted' : String(value ?? ''),
      index,
      writtenAt,
    ])

test('each new value and each deletion is a version, newest first', () => {
  const store = after(limit, set('a', 'one'), set('b', 'x'), set('a', 'two'), remove('a'))
  expect(shown(store, 'a')).toEqual([
    ['deleted', 6, 106],
    ['two', 5, 105],
    ['one', 3, 103],
  ])
  expect(shown(store, 'never')).toEqual([])
})

const session = '1'.repeat(36)
const lock = (value: string): Command => {
  return { type: 'kv-lock', key: 'a', value: Buffer.from(value), flags: 0, session }
}
const withSession: readonly Command[] = [
  limit,
  {
    type: 'register',
    node: { id: '', name: 'n', address: '10.0.0.1', datacenter: '', taggedAddresses: {}, meta: {} },
    skipNodeUpdate: false,
    service: undefined,
    checks: [],
  } as unknown as Command,
  {
    type: 'create-session',
    session: { id: session, name: '', node: 'n', lockDelayMs: 0, behavior: 'release', ttl: '', checks: [] },
  } as unknown as Command,
]

test('locking a key makes no version, but a new value with the lock does', () => {
  expect(shown(after(...withSession, set('a', 'one'), lock('one'), lock('two')), 'a')).toEqual([
    ['two', 7, 107],
    ['one', 5, 105],
  ])
})

test('the current version tells since when the key is locked, whatever is written to it', () => {
  const lockedAt = (store: StateStore) =>
    store
      .kvVersions('a')
      .run()
      .value.map((version) => version.lockedAt)
  const locked = [level, ...withSession, set('a', 'one'), lock('one'), lock('two'), set('a', 'three')]
  const store = after(...locked)
  expect(lockedAt(store)).toEqual([107, undefined, undefined])
  const restored = newStore()
  const restore = restored.restore()
  restore.add(bytesOf(store))
  restore.finish(locked.length + 1)
  expect(lockedAt(restored)).toEqual([107, undefined, undefined])
  expect(lockedAt(after(...locked, { type: 'end-sessions', ids: [session] }))[0]).toBeUndefined()
})

test('the value from before versions were kept is a version without a time', () => {
  const store = newStore()
  store.apply(2, set('a', 'old'))
  expect(shown(store, 'a')).toEqual([['old', 2, 0]])
  store.apply(3, limit, 103)
  store.apply(4, set('a', 'new'), 104)
  expect(shown(store, 'a')).toEqual([
    ['new', 4, 104],
    ['old', 2, 0],
  ])
})

test('the oldest versions are removed: of a key, and of all keys if they take too much memory', () => {
  const many = Array.from({ length: 10 }, (_, at) => set('a', `${at}`))
  expect(shown(after(limit, ...many), 'a')).toHaveLength(3)
  const others = Array.from({ length: 1_000 }, (_, at) => set(`other/${at}`, 'x'))
  const store = after(limit, set('a', 'one'), set('a', 'two'), ...others)
  expect(shown(store, 'a')).toEqual([['two', 4, 0]])
  store.apply(2_000, set('a', 'three'), 2_100)
  expect(shown(store, 'a')).toEqual([
    ['three', 2_000, 2_100],
    ['two', 4, 0],
  ])
  store.apply(2_001, { type: 'limit-key-versions', limits: { perKey: 0, bytes: 0 } }, 2_101)
  expect(shown(store, 'a')).toEqual([['three', 2_000, 0]])
})

test('a key that changes all the time does not push out the versions of others', () => {
  const busy = Array.from({ length: 5_000 }, (_, at) => set('busy', `${at}`))
  const store = after(limit, set('a', 'one'), set('a', 'two'), ...busy)
  expect(shown(store, 'a')).toEqual([
    ['two', 4, 104],
    ['one', 3, 103],
  ])
  expect(shown(store, 'busy')).toHaveLength(3)
})

test('a value is in the history after it was replaced, however old it is', () => {
  const others = Array.from({ length: 2_000 }, (_, at) => set(`other/${at}`, 'x'))
  const store = after(limit, set('a', 'one'), ...others, set('a', 'two'))
  expect(shown(store, 'a')).toEqual([
    ['two', 2_004, 2_104],
    ['one', 3, 0],
  ])
})

test('a transaction that writes a key twice makes one version', () => {
  const write = (value: string): Operation => {
    return { on: 'key', verb: 'set', key: 'a', value: Buffer.from(value), flags: 0, session: '', index: 0 }
  }
  const both: Command = { type: 'transaction', operations: [write('nobody saw this'), write('two')] }
  const store = after(limit, set('a', 'one'), both)
  expect(shown(store, 'a')).toEqual([
    ['two', 4, 104],
    ['one', 3, 103],
  ])
  store.apply(5, { type: 'transaction', operations: [write('three'), write('two')] }, 105)
  expect(shown(store, 'a')[0]).toEqual(['two', 4, 104])
})

test('a higher limit does not bring back versions that were no longer kept', () => {
  const store = after(limit, ...['1', '2', '3', '4', '5'].map((value) => set('a', value)))
  store.apply(20, { type: 'limit-key-versions', limits: { ...limits, perKey: 10 } }, 120)
  expect(shown(store, 'a')).toHaveLength(4)
})

test('every key of a deleted folder can be brought back', () => {
  const store = after(limit, set('a/1', 'one'), set('a/2', 'two'), remove('a/', true))
  expect([shown(store, 'a/1'), shown(store, 'a/2')]).toEqual([
    [
      ['deleted', 5, 105],
      ['one', 3, 103],
    ],
    [
      ['deleted', 5, 105],
      ['two', 4, 104],
    ],
  ])
})

test('a key that was deleted with thousands of others shows that, and its last value', () => {
  const many = Array.from({ length: 2_100 }, (_, at) => set(`a/${at}`, 'x'))
  const roomy: Command = { type: 'limit-key-versions', limits: { perKey: 3, bytes: 10_000_000 } }
  const store = after(roomy, ...many, remove('a/', true))
  const deletedAt = many.length + 3
  expect(shown(store, 'a/7')).toEqual([
    ['deleted', deletedAt, 0],
    ['x', 10, 110],
  ])
})

test('a value that was written without a time is known once it is replaced', () => {
  const store = after(limit, set('a', 'one'))
  store.apply(10, set('a', 'two'))
  store.apply(11, set('a', 'three'), 111)
  expect(shown(store, 'a')).toEqual([
    ['three', 11, 111],
    ['two', 10, 0],
    ['one', 3, 103],
  ])
})

test('removed versions of a large value do not stay in memory', () => {
  setFlagsFromString('--expose-gc')
  const collectGarbage = runInNewContext('gc') as () => void
  const heldBytes = (): number => {
    // The memory of buffers is freed in the background. The second collection waits for that.
    for (let times = 0; times < 2; times++) collectGarbage()
    return process.memoryUsage().arrayBuffers
  }
  const before = heldBytes()
  const store = after({ type: 'limit-key-versions', limits: { perKey: 3, bytes: 4 * 1_048_576 } })
  for (let at = 0; at < 600; at++) {
    const command: Command = {
      type: 'kv-set',
      key: 'a',
      value: Buffer.alloc(262_144, at),
      flags: 0,
      cas: undefined,
    }
    store.apply(at + 3, command, 100)
  }
  // The history of changes holds up to 16 MiB.
  expect(heldBytes() - before).toBeLessThan(40 * 1_048_576)
  expect(store.kv('a').run().index).toBe(602)
})

const bytesOf = (store: StateStore): Buffer => Buffer.concat([...store.snapshot()])

test('a restored server has the same versions, and keeps the same ones later', async () => {
  const purge = fc.record({
    type: fc.constant('kv-purge' as const),
    key: fc.constantFrom(...keys),
    recurse: fc.boolean(),
  })
  const log = fc.array(fc.oneof({ weight: 15, arbitrary: anyCommand }, purge), { maxLength: 60 })
  const small = { perKey: 2, bytes: 2_000 }
  const property = fc.property(log, log, (earlier, later) => {
    const store = after(level, { type: 'limit-key-versions', limits: small }, ...earlier)
    const restored = newStore()
    const restore = restored.restore()
    restore.add(bytesOf(store))
    restore.finish(earlier.length + 3)
    for (const [at, command] of later.entries()) {
      for (const each of [store, restored]) each.apply(earlier.length + 4 + at, command, 1_000 + at)
    }
    for (const key of keys) {
      expect(shown(restored, key)).toEqual(shown(store, key))
      const [newest] = store.kvVersions(key).run().value
      const current = store.kv(key).run().value
      if (current) expect(newest).toMatchObject({ value: current.value, flags: current.flags })
      else expect(newest?.isDeletion ?? true).toBe(true)
    }
    expect(bytesOf(restored).equals(bytesOf(store))).toBe(true)
  })
  await fc.assert(property, { seed: Number(process.env['STATE_SEED'] ?? 1), numRuns: 100 })
})
