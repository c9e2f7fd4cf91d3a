import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { floorLevel } from '../../src/domain/format-level.ts'
import { type StateStore, type Command, type Query } from '../../src/state/index.ts'
import { anyCommand, keys, sessionIds, statuses } from './any-command.ts'
import { aCheck, anAutopilot, aService, Registry } from './builders.ts'
import { newStore } from '../support/new-store.ts'
import { isFull } from '../support/full.ts'

const anyEntry: fc.Arbitrary<Command> = fc.oneof(
  { weight: 12, arbitrary: anyCommand },
  fc.constant<Command>({ type: 'set-metadata', key: 'cluster-id', value: 'c-1' }),
  fc.nat(3).map((minQuorum): Command => {
    return { type: 'set-autopilot', settings: anAutopilot({ minQuorum }), cas: undefined }
  }),
)
const anyLog = fc.array(anyEntry, { maxLength: 60 })
const few = { seed: Number(process.env['STATE_SEED'] ?? 1), numRuns: isFull ? 100 : 30 }

function apply(store: StateStore, log: readonly Command[], after = 1): number {
  let index = after
  for (const command of log) store.apply((index += 1), command)
  store.flush()
  return index
}

function stateAfter(log: readonly Command[]): StateStore {
  const store = newStore()
  apply(store, log)
  return store
}

const bytesOf = (store: StateStore): Buffer => Buffer.concat([...store.snapshot()])

/** Splits the bytes at arbitrary positions. */
function restore(store: StateStore, bytes: Buffer, piece = 100, index = 1_000): void {
  const restoring = store.restore()
  for (let at = 0; at < bytes.length; at += piece) restoring.add(bytes.subarray(at, at + piece))
  restoring.finish(index)
}

function questions(store: StateStore): Query<unknown>[] {
  return [
    ...[...keys, 'never'].map((key) => store.kv(key)),
    ...['', 'a', 'a/', '\u{1f600}', 'never/'].flatMap((prefix) => [
      store.kvList(prefix),
      store.kvKeys(prefix, '/'),
    ]),
    store.nodes(),
    store.services(),
    store.coordinates(),
    ...['web', 'db', 'never'].flatMap((name) => [store.instances(name), store.serviceChecks(name)]),
    ...['one', 'two', 'never'].flatMap((name) => [store.node(name), store.nodeChecks(name)]),
    ...([...statuses, 'any'] as const).map((status) => store.checksInState(status)),
    store.autopilot(),
    store.sessions(),
    store.lockDelays(),
    ...sessionIds.map((id) => store.session(id)),
    ...['one', 'two', 'never'].map((name) => store.nodeSessions(name)),
  ]
}

const answers = (store: StateStore): unknown[] => questions(store).map((query) => query.run())

test('a restored state gives the same answers, indexes, hash and snapshot, and behaves the same afterwards', async () => {
  await fc.assert(
    fc.property(anyLog, anyLog, anyLog, (log, more, other) => {
      const store = stateAfter(log)
      const restored = stateAfter(other)
      restore(restored, bytesOf(store))
      for (const _ of [1, 2]) {
        expect(answers(restored)).toEqual(answers(store))
        expect(restored.hash()).toBe(store.hash())
        expect(restored.metadata('cluster-id')).toBe(store.metadata('cluster-id'))
        expect(bytesOf(restored).equals(bytesOf(store))).toBe(true)
        for (const each of [store, restored]) apply(each, more, 1_000)
        more = []
      }
    }),
    few,
  )
})

test('a snapshot contains the state as of the call, whatever is written while it is read', async () => {
  await fc.assert(
    fc.property(anyLog, anyLog, (log, more) => {
      const store = stateAfter(log)
      const before = bytesOf(store)
      const taken = store.snapshot()
      apply(store, more, 1_000)
      expect(Buffer.concat([...taken]).equals(before)).toBe(true)
    }),
    few,
  )
})

test('an incomplete or altered snapshot is refused with a clear error, and changes nothing', () => {
  const registry = new Registry()
  registry.register({ service: aService(), checks: [aCheck({ serviceId: 'web-1' })] })
  registry.set('a', 'value')
  registry.delete('a')
  const bytes = bytesOf(registry.store)
  const store = stateAfter([{ type: 'set-metadata', key: 'cluster-id', value: 'mine' }])
  const before = bytesOf(store)
  store.watch(store.kv('a').topics, () => expect.unreachable())
  const refused = expect.objectContaining({ code: 'snapshot.damaged' })
  for (let length = 0; length < bytes.length; length += 1) {
    expect(() => restore(store, bytes.subarray(0, length))).toThrow(refused)
  }
  expect(() => restore(store, Buffer.concat([bytes, bytes]))).toThrow('there is data after its end')
  expect(() => restore(store, Buffer.from('something else altogether'))).toThrow(refused)
  for (let at = 0; at < bytes.length; at += 1) {
    const altered = Buffer.from(bytes)
    altered[at] = 0xc1
    // Within a string, any byte is valid. Only checksums can detect that.
    try {
      restore(newStore(), altered)
    } catch (error) {
      expect(error).toEqual(refused)
    }
  }
  expect(bytesOf(store).equals(before)).toBe(true)
  expect(store.restores).toBe(0)
})

test('a snapshot of a later release is refused with the advice to update', () => {
  const unknownRecord = Buffer.from([250, 0, 0, 0, 1, 0xc0])
  const [first] = stateAfter([]).snapshot()
  const headLength = 5 + (first as Buffer).readUInt32BE(1)
  const later = Buffer.concat([(first as Buffer).subarray(0, headLength), unknownRecord])
  expect(() => restore(newStore(), later)).toThrow('records of kind 250')
  expect(() => restore(newStore(), later)).toThrow('update this server')
})

test('restoring a snapshot wakes every waiting client once', () => {
  const store = stateAfter([])
  const woken: string[] = []
  for (const { key, topics } of questions(store)) store.watch(topics, () => woken.push(key))
  restore(store, bytesOf(stateAfter([])))
  expect(woken).toEqual(questions(store).map(({ key }) => key))
  expect(store.restores).toBe(1)
  store.flush()
  expect(woken).toHaveLength(questions(store).length)
})

test('a restored state shares the records that are the same, so that both fit into memory', () => {
  const registry = new Registry()
  for (const key of ['a', 'b']) registry.set(key)
  for (const id of ['web-1', 'web-2']) {
    registry.register({ service: aService({ id }), checks: [aCheck({ id: `alive ${id}`, serviceId: id })] })
  }
  const { store } = registry
  const bytes = bytesOf(store)
  registry.set('b', 'changed')
  registry.register({ service: aService({ id: 'web-2', port: 81 }) })
  const records = (): unknown[] => {
    const services = store.instances('web').run().value
    return [store.kv('a'), store.kv('b')]
      .map((query) => query.run().value as object)
      .concat(services.flatMap(({ service, checks }) => [service, ...checks]))
  }
  const before = records()
  restore(store, bytes)
  expect(records().map((record, at) => record === before[at])).toEqual([true, false, true, true, false, true])
  expect(bytesOf(store).equals(bytes)).toBe(true)
})

test('chunks are short, even for a value of a megabyte', () => {
  const registry = new Registry()
  registry.set('long', 'x'.repeat(1_048_576))
  for (let at = 0; at < 5_000; at += 1) registry.set(`key/${at}`)
  const chunks = [...registry.store.snapshot()]
  expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThanOrEqual(256 * 1024)
  const store = newStore()
  restore(store, Buffer.concat(chunks), 300_000, 10_000)
  expect(bytesOf(store).equals(Buffer.concat(chunks))).toBe(true)
})

test('a snapshot of a cluster with a longer log keeps its indexes, and later writes get higher ones', async () => {
  await fc.assert(
    fc.property(anyLog, anyLog, fc.integer({ min: 3, max: 70 }), (log, more, position) => {
      const raise = { type: 'raise-format-level', level: floorLevel } as const
      const theirs = stateAfter([raise, { type: 'set-metadata', key: 'cluster-id', value: 'theirs' }, ...log])
      const ours = stateAfter([raise, { type: 'set-metadata', key: 'cluster-id', value: 'ours' }])
      const adoption = ours.adoption(position)
      const adopted = [...theirs.snapshot()].flatMap((chunk) => [...adoption.add(chunk)])
      adoption.end()
      restore(ours, Buffer.concat(adopted), 100, position + 1)
      expect(answers(ours)).toEqual(answers(theirs))
      expect(ours.metadata('cluster-id')).toBe('ours')

      const highest = ours.applied
      expect(highest).toBeGreaterThan(theirs.applied)
      ours.apply(position + 2, {
        type: 'kv-set',
        key: 'a',
        value: Buffer.from('new'),
        flags: 7,
        cas: undefined,
      })
      expect(ours.kv('a').run().index).toBe(highest + 1)

      const restarted = newStore()
      restore(restarted, bytesOf(ours), 100, position + 2)
      apply(ours, more, position + 2)
      apply(restarted, more, position + 2)
      expect(bytesOf(restarted).equals(bytesOf(ours))).toBe(true)
    }),
    few,
  )
})
