import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { readSnapshot, type ListedRecord, type StateStore } from '../../src/state/index.ts'
import { BlockReader, BlockWriter } from '../../src/state/snapshot/blocks.ts'
import { encodeFrames, FrameReader, type Frame } from '../../src/state/snapshot/frames.ts'
import { blockKind, kinds } from '../../src/state/snapshot/snapshot-format.ts'
import { HistoryWorld, instance } from '../features/history/world.ts'
import { allTables, newStore } from '../support/new-store.ts'
import { isFull } from '../support/full.ts'
import { anyCommand } from './any-command.ts'
import { aCheck, aCoordinate, aNode, aService } from './builders.ts'

const few = { seed: Number(process.env['STATE_SEED'] ?? 1), numRuns: isFull ? 100 : 30 }

const encoded = (frames: Iterable<Frame>): Buffer => Buffer.concat([...encodeFrames(frames)])
const inBlocks = (frames: Iterable<Frame>): Buffer => encoded(new BlockWriter().pack(frames))
const bytesOf = (store: StateStore): Buffer => Buffer.concat([...store.snapshot()])
const hasBlocks = (bytes: Buffer): boolean => framesIn(bytes).some(([kind]) => kind === blockKind)

function framesIn(bytes: Buffer): Frame[] {
  const frames: Frame[] = []
  new FrameReader((kind, body) => frames.push([kind, body])).add(bytes)
  return frames
}

function recordsIn(bytes: Buffer): Frame[] {
  const blocks = new BlockReader()
  return framesIn(bytes).flatMap((frame) => (frame[0] === blockKind ? blocks.unpack(frame[1]) : [frame]))
}

/** Splits the bytes, whatever the frames are. */
function restored(bytes: Buffer, position: number, piece = 1_000): StateStore {
  const store = newStore()
  const restore = store.restore()
  for (let at = 0; at < bytes.length; at += piece) restore.add(bytes.subarray(at, at + piece))
  restore.finish(position)
  return store
}

/** Instances of ten services with a check, ten on each node, and their history. */
function worldOf(instances: number, level = 5): HistoryWorld {
  const world = new HistoryWorld(16_000_000, level)
  for (let at = 0; at < instances; at++) {
    const [id, node] = [`instance-${at}`, aNode({ name: `node-${Math.floor(at / 10)}` })]
    const service = aService({ id, name: `web-${at % 10}`, tags: ['v1'], meta: { rack: 'a1' } })
    const checks = [aCheck({ id: `service:${id}`, serviceId: id, output: `200 OK from ${id}` })]
    world.write({ type: 'register', node, skipNodeUpdate: false, service, checks })
  }
  return world
}

/** Values that look alike in JSON or as text, and some that are too long to be shared. */
const anyValue = fc.oneof(
  fc.constantFrom<unknown>(undefined, null, true, false, Buffer.from('ab')),
  fc.constantFrom('', '-1', '[]', '\x90', '\x80', 'é😀', 'x'.repeat(5_000)),
  fc.constantFrom<unknown>(0, 1, -1, -2, -0.5, 0.5, 2 ** 53 - 1, -Infinity, Number.NaN, -1n, 1n, 2n ** 63n),
  fc.constantFrom<unknown>([], {}, [undefined], [null], [-1], ['a', 'b'], { 0: 'a', 1: 'b' }),
  fc.constantFrom<unknown>({ a: undefined }, { a: 1, b: 2 }, { b: 2, a: 1 }, { a: [] }, { a: {} }),
  fc.constant({ long: 'y'.repeat(2_000) }),
  fc.string(),
)
const anyRecord = fc
  .array(fc.tuple(fc.constantFrom('a', 'b', 'c', '1', '', '"', 'toString', 'n'.repeat(1_100)), anyValue))
  .map((fields) => Object.fromEntries(fields))
const anyFrame = fc.tuple(
  fc.constantFrom<number>(kinds.node, kinds.service, kinds.check, kinds.session, 100),
  fc.oneof({ weight: 8, arbitrary: anyRecord }, fc.array(anyValue)),
)

test('blocks return any records as single frames do, with the order of their fields', async () => {
  await fc.assert(
    fc.property(fc.array(anyFrame, { maxLength: 60, size: 'max' }), (frames) => {
      const records = recordsIn(inBlocks(frames))
      expect(records).toEqual(framesIn(encoded(frames)))
      expect(encoded(records).equals(encoded(frames))).toBe(true)
      // The copies share nothing.
      expect(inBlocks(framesIn(encoded(frames))).equals(inBlocks(frames))).toBe(true)
    }),
    few,
  )
})

test('the layout of a block never changes', () => {
  const records: Frame[] = [
    [kinds.service, { id: 'a', tags: ['a'], port: 80, meta: undefined }],
    [kinds.check, { id: 'a', weight: -1, output: '' }],
    [kinds.session, { id: 'b', tags: ['a'], port: 0, meta: true }],
  ]
  const added = [['id', 'tags', 'port', 'meta'], 'a', ['a'], ['id', 'weight', 'output'], -1]
  expect([...new BlockWriter().pack(records)]).toEqual([
    [15, [0, added, [5, -1, -2, -3, 80, undefined, 6, -4, -2, -5, '']]],
    [15, [5, ['b'], [20, -1, -6, -3, 0, true]]],
  ])
})

test('a field with the name __proto__ is only a field', () => {
  const record = new BlockReader().unpack([0, [['__proto__']], [100, -1, { isAdmin: true }]])[0]?.[1]
  expect([Object.getPrototypeOf(record), Object.keys(record as object)]).toEqual([
    Object.prototype,
    ['__proto__'],
  ])
})

test('a state at level 5 restores to the same records, hash and bytes, and goes on alike', async () => {
  const anyLog = fc.array(anyCommand, { maxLength: 60 })
  await fc.assert(
    fc.property(anyLog, anyLog, (log, more) => {
      const [world, twin, plain] = [worldOf(0), worldOf(0), worldOf(0)]
      for (const each of [world, twin, plain]) each.write(...log)
      const bytes = bytesOf(world.store)
      twin.store = restored(bytes, world.index, 100)
      plain.store = restored(encoded(recordsIn(bytes)), world.index)
      for (const each of [twin, plain]) expect(bytesOf(each.store).equals(bytes)).toBe(true)
      for (const each of [world, twin, plain]) each.write(...more)
      for (const { store } of [twin, plain]) {
        expect(bytesOf(store).equals(bytesOf(world.store))).toBe(true)
        expect([store.hash(), store.usage()]).toEqual([world.store.hash(), world.store.usage()])
        expect(store.nodesWithChecks().run().value).toEqual(world.store.nodesWithChecks().run().value)
      }
    }),
    few,
  )
})

test('a large state takes several dictionaries, short chunks, and less than half of the bytes', () => {
  const { store, index } = worldOf(5_000)
  const chunks = [...store.snapshot()]
  const bytes = Buffer.concat(chunks)
  const blocks = framesIn(bytes).flatMap(([kind, body]) => (kind === blockKind ? [body as [number]] : []))
  expect(blocks.filter(([known]) => known === 0).length).toBeGreaterThan(1)
  expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(32 * 1024)
  expect(bytes.length).toBeLessThan(encoded(recordsIn(bytes)).length / 2)
  const copy = restored(bytes, index, 16_384)
  expect(copy.nodesWithChecks().run().value).toEqual(store.nodesWithChecks().run().value)
  expect(bytesOf(copy).equals(bytes)).toBe(true)
})

test('restored records share equal values, and a change of one leaves the others alone', () => {
  const world = worldOf(20)
  world.store = restored(bytesOf(world.store), world.index)
  const [first, second] = world.store.instances('web-0').run().value
  expect(second?.service.meta).toBe(first?.service.meta)
  expect(second?.checks[0]?.serviceTags).toBe(first?.service.tags)
  const service = aService({ id: 'instance-0', name: 'web-0', tags: ['v2'], meta: { rack: 'b2' } })
  const node = aNode({ name: 'node-0' })
  world.write({ type: 'register', node, skipNodeUpdate: false, service, checks: [] })
  expect(world.store.instances('web-0').run().value).toMatchObject([
    { service: { tags: ['v2'], meta: { rack: 'b2' } }, checks: [{ serviceTags: ['v2'] }] },
    { service: { tags: ['v1'], meta: { rack: 'a1' } }, checks: [{ serviceTags: ['v1'] }] },
  ])
})

test.each([4, 5])('a backup of level %i is restored in blocks, which only level 5 brought', (from) => {
  const theirs = worldOf(300, from).store
  const ours = new HistoryWorld(0, 10).store
  const [backup, adoption] = [bytesOf(theirs), ours.adoption(1_000)]
  const parts: Buffer[] = []
  for (let at = 0; at < backup.length; at += 777) parts.push(...adoption.add(backup.subarray(at, at + 777)))
  adoption.end()
  expect([hasBlocks(backup), hasBlocks(Buffer.concat(parts))]).toEqual([from === 5, true])
  const restore = ours.restore('log')
  for (const part of parts) restore.add(part)
  restore.finish(1_001)
  expect(ours.nodesWithChecks().run().value).toEqual(theirs.nodesWithChecks().run().value)
  expect(adoption.recordBytes()).toBe(ours.usage().recordBytes)
})

test('the sizes in a listing add up to that of the snapshot, and stay with their tables', () => {
  const world = new HistoryWorld(1_000_000, 5)
  world.write(instance('web-1', 'passing', { output: 'x'.repeat(3_000) }))
  world.write({ type: 'set-coordinates', coordinates: [{ node: 'n1', coordinate: aCoordinate(1) }] })
  const bytes = bytesOf(world.store)
  const listed: ListedRecord[] = []
  readSnapshot(allTables, (record) => listed.push(record)).add(bytes)
  const unlisted = framesIn(bytes).filter(([kind]) => kind === kinds.head || kind === kinds.end)
  expect(listed.reduce((sum, each) => sum + each.bytes, encoded(unlisted).length)).toBe(bytes.length)
  expect(listed.filter((each) => each.type === 'declared' && each.bytes > 500)).toEqual([])
})

const nodeNames = ['id', 'name', 'address', 'createIndex', 'modifyIndex']
const nodeRow = [kinds.node, -1, '', 'n1', '10.0.0.1', 1, 1]

test.each<[string, unknown, string]>([
  ['is no list', 7, 'is malformed'],
  ['follows a missing one', [3, [nodeNames], nodeRow], 'is malformed'],
  ['ends inside a row', [0, [nodeNames], nodeRow.slice(0, -1)], 'is malformed'],
  ['refers to nothing', [0, [nodeNames], nodeRow.with(3, -2)], 'is malformed'],
  ['refers to half a value', [0, [nodeNames, 'a'], nodeRow.with(3, -1.5)], 'is malformed'],
  ['has a number as a name', [0, [[1]], [kinds.node, -1, 1]], 'is malformed'],
  ['has a field of the wrong type', [0, [nodeNames], nodeRow.with(3, 5)], 'has a missing or invalid field'],
  ['has an unknown kind', [0, [nodeNames], nodeRow.with(0, 250)], 'records of kind 250'],
  ['has a block', [0, [nodeNames], nodeRow.with(0, blockKind)], 'records of kind 15'],
])('a block that %s is refused', (_, block, reason) => {
  const head = framesIn(bytesOf(new HistoryWorld(0, 5).store))[0] as Frame
  const add = (body: unknown): void =>
    newStore()
      .restore()
      .add(encoded([head, [blockKind, body]]))
  add([0, [nodeNames], nodeRow])
  expect(() => add(block)).toThrow(reason)
})

test('a block is refused below level 5, and after the end', () => {
  const block: Frame = [blockKind, [0, [], []]]
  const head = framesIn(bytesOf(new HistoryWorld(0, 4).store))[0] as Frame
  expect(() => restored(encoded([head, block]), 10)).toThrow('records of kind 15')
  const whole = bytesOf(new HistoryWorld(0, 5).store)
  expect(() => restored(Buffer.concat([whole, encoded([block])]), 10)).toThrow('there is data after its end')
})

test('a snapshot without one of its blocks is refused', () => {
  const { store, index } = worldOf(200)
  const frames = framesIn(bytesOf(store))
  for (const missing of frames.filter(([kind]) => kind === blockKind)) {
    expect(() => restored(encoded(frames.filter((frame) => frame !== missing)), index)).toThrow(
      expect.objectContaining({ code: 'snapshot.damaged' }),
    )
  }
})
