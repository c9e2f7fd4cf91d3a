import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Message } from '../../../src/raft/core/types.ts'
import {
  decodeFrame,
  decodeMessages,
  encodeFrame,
  encodeMessages,
} from '../../../src/raft/transport/codec.ts'

const int = fc.maxSafeNat()
const flag = fc.boolean()
const entry = fc.record({
  term: int,
  type: fc.constantFrom(0, 1, 2),
  data: fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes)),
})
const append = fc
  .record({
    term: int,
    prevIndex: fc.nat(),
    prevTerm: int,
    commit: int,
    entries: fc.array(entry, { maxLength: 5 }),
  })
  .map(({ entries, ...rest }) => ({
    kind: 'append',
    ...rest,
    entries: entries.map((each, place) => ({ index: rest.prevIndex + 1 + place, ...each })),
  }))

const message = fc.oneof(
  append,
  fc.record({
    kind: fc.constant('append-reply'),
    term: int,
    ok: flag,
    matchIndex: int,
    hintIndex: int,
  }),
  fc.record({ kind: fc.constant('heartbeat'), term: int, commit: int, round: int }),
  fc.record({ kind: fc.constant('heartbeat-reply'), term: int, round: int }),
  fc.record({
    kind: fc.constant('vote'),
    term: int,
    lastIndex: int,
    lastTerm: int,
    pre: flag,
    transfer: flag,
  }),
  fc.record({ kind: fc.constant('vote-reply'), term: int, pre: flag, granted: flag }),
  fc.record({ kind: fc.constant('timeout-now'), term: int }),
  fc.record({ kind: fc.constant('read-index'), term: int, id: int }),
  fc.record({
    kind: fc.constant('read-index-reply'),
    term: int,
    id: int,
    index: fc.option(int, { nil: undefined }),
  }),
) as fc.Arbitrary<Message>

test('messages arrive unchanged and in order', async () => {
  await fc.assert(
    fc.property(fc.array(message, { maxLength: 6 }), (messages) => {
      expect(decodeMessages(encodeMessages(messages))).toEqual(messages)
    }),
    { seed: 1 },
  )
})

test('a truncated frame is refused', async () => {
  await fc.assert(
    fc.property(message, fc.nat(), (sent, at) => {
      const bytes = encodeMessages([sent])
      expect(decodeMessages(bytes.subarray(0, 1 + (at % (bytes.length - 1))))).toBeUndefined()
    }),
    { seed: 1 },
  )
})

test('arbitrary bytes decode to messages or undefined, but never throw', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
      const messages = decodeMessages(Buffer.from(bytes))
      if (messages) expect(encodeMessages(messages)).toEqual(Buffer.from(bytes))
    }),
    { seed: 1, numRuns: 2_000 },
  )
})

test('flags other than 0 and 1, and unknown entry types, are refused', () => {
  const granted = encodeMessages([{ kind: 'vote-reply', term: 1, pre: false, granted: true }])
  granted.writeUInt8(2, granted.length - 1)
  expect(decodeMessages(granted)).toBeUndefined()

  const entries = [{ index: 1, term: 1, type: 0, data: Buffer.alloc(0) }] as const
  const append = encodeMessages([{ kind: 'append', term: 1, prevIndex: 0, prevTerm: 0, commit: 0, entries }])
  // The type precedes the length, which ends the frame.
  append.writeUInt8(5, append.length - 5)
  expect(decodeMessages(append)).toBeUndefined()
})

test('numbers that cannot be represented exactly are refused', () => {
  const largest = [{ kind: 'timeout-now', term: Number.MAX_SAFE_INTEGER }] as const
  const bytes = encodeMessages(largest)
  expect(decodeMessages(bytes)).toEqual(largest)
  // The term ends the frame, and its upper half was 2^21 - 1.
  bytes.writeUInt32BE(2 ** 21, bytes.length - 8)
  expect(decodeMessages(bytes)).toBeUndefined()
})

test('the data of an entry is not copied', () => {
  const entries = [{ index: 8, term: 2, type: 1, data: Buffer.from('value') }] as const
  const bytes = encodeMessages([{ kind: 'append', term: 2, prevIndex: 7, prevTerm: 2, commit: 7, entries }])
  const [read] = decodeMessages(bytes) ?? []
  if (read?.kind !== 'append') throw new Error('expected an append')
  expect(read.entries[0]?.data.buffer).toBe(bytes.buffer)
})

const report = { commit: 9, ageMs: 300, answered: 4, sinceAnswerMs: 70 }
const plain = { kind: 'heartbeat', term: 3, commit: 4, round: 5 } as const
const reported: Message[] = [
  { ...plain, report },
  { kind: 'take-over', term: 3 },
  { ...plain, report: { ...report, commit: 10 } },
]

test('each heartbeat arrives with its own report, if it has one', () => {
  expect(decodeFrame(encodeFrame(reported))).toEqual(reported)
  expect(decodeFrame({ messages: encodeMessages([plain]) })).toStrictEqual([plain])
})

test('reports leave the bytes of the messages as they are', () => {
  expect(encodeFrame([{ ...plain, report }]).messages).toEqual(encodeMessages([plain]))
})

test.each([8, 32, 96])('a frame with %i bytes of reports for two heartbeats is refused', (bytes) => {
  expect(decodeFrame({ ...encodeFrame(reported), reports: Buffer.alloc(bytes) })).toBeUndefined()
})
