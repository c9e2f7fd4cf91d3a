/**
 * Older and newer releases read what Raft writes to disk and sends
 * over the network, so these bytes never change.
 */
import { expect, test } from 'vitest'
import { encodeConfiguration } from '../../src/raft/core/membership.ts'
import { EntryType, type Message } from '../../src/raft/core/types.ts'
import { RestoreStep } from '../../src/raft/driver/interpreter.ts'
import { encodeMeta } from '../../src/raft/snapshot-meta.ts'
import { encodeIdentity } from '../../src/raft/store/record.ts'
import { encodeBlock, encodeStart, encodeState } from './store/old-log.ts'
import { encodeFrame, encodeMessages } from '../../src/raft/transport/codec.ts'
import { encodeHead } from '../../src/raft/transport/snapshot-codec.ts'

test('the numbers of entry types and restore steps never change', () => {
  expect(EntryType).toEqual({ noop: 0, command: 1, configuration: 2, part: 3, restore: 4 })
  expect(RestoreStep).toEqual({ begin: 0, add: 1, finish: 2, abandon: 3 })
})

const entries = [{ index: 2, term: 3, type: EntryType.command, data: Buffer.from('x') }]
const configuration = { servers: [{ id: 'a', address: 'a:1', voter: true }] }
const snapshot = { index: 4, term: 3, configuration, configurationIndex: 1 }

const messages: { readonly [Kind in Message['kind']]: readonly [Extract<Message, { kind: Kind }>, string] } =
  {
    append: [
      { kind: 'append', term: 3, prevIndex: 1, prevTerm: 2, commit: 1, entries },
      '000000000000000003000000000000000100000000000000020000000000000001000000010000000000000003010000000178',
    ],
    'append-reply': [
      { kind: 'append-reply', term: 3, ok: true, matchIndex: 4, hintIndex: 5 },
      '0100000000000000030100000000000000040000000000000005',
    ],
    heartbeat: [
      { kind: 'heartbeat', term: 3, commit: 4, round: 5 },
      '02000000000000000300000000000000040000000000000005',
    ],
    'heartbeat-reply': [{ kind: 'heartbeat-reply', term: 3, round: 5 }, '0300000000000000030000000000000005'],
    vote: [
      { kind: 'vote', term: 3, lastIndex: 4, lastTerm: 2, pre: true, transfer: false },
      '040000000000000003000000000000000400000000000000020100',
    ],
    'vote-reply': [{ kind: 'vote-reply', term: 3, pre: true, granted: false }, '0500000000000000030100'],
    'timeout-now': [{ kind: 'timeout-now', term: 3 }, '060000000000000003'],
    'take-over': [{ kind: 'take-over', term: 3 }, '090000000000000003'],
    'read-index': [{ kind: 'read-index', term: 3, id: 4 }, '0700000000000000030000000000000004'],
    'read-index-reply': [
      { kind: 'read-index-reply', term: 3, id: 4, index: 5 },
      '0800000000000000030000000000000004010000000000000005',
    ],
  }

test.each(Object.values(messages))('the encoding of $kind messages never changes', (message, bytes) => {
  expect(encodeMessages([message]).toString('hex')).toBe(bytes)
})

test('the encoding of commit reports never changes', () => {
  const report = { commit: 1, ageMs: 2, answered: 3, sinceAnswerMs: 4 }
  const { reports } = encodeFrame([{ ...messages.heartbeat[0], report }])
  expect(reports?.toString('hex')).toBe('0000000000000001000000000000000200000000000000030000000000000004')
})

test.each([
  ['a block of entries', encodeBlock(entries), 'bdde010600000000000000020000000000000003010000000178'],
  [
    'term and vote',
    encodeState({ hard: { term: 3, votedFor: 'a' }, commit: 1, lastIndex: 2 }),
    'c14548940000000000000003000000000000000100000000000000020000000161',
  ],
  ['the start of the log', encodeStart({ index: 1, term: 2 }), '15ce3e3a00000000000000010000000000000002'],
  [
    'the owner of the log',
    encodeIdentity({ format: 1, node: 'a', cluster: 'dc1' }),
    '7872d2fa00000001000000016100000003646331',
  ],
  [
    'a list of servers',
    encodeConfiguration(configuration),
    '7b2273657276657273223a5b7b226964223a2261222c2261646472657373223a22613a31222c22766f746572223a747275657d5d7d',
  ],
  [
    'the metadata of a snapshot',
    encodeMeta(snapshot),
    '0000000000000004000000000000000300000000000000017b2273657276657273223a5b7b226964223a2261222c2261646472657373223a22613a31222c22766f746572223a747275657d5d7d',
  ],
  [
    'the header of a snapshot transfer',
    encodeHead({ snapshot: { ...snapshot, size: 9 } }),
    '00000000000000090000000000000004000000000000000300000000000000017b2273657276657273223a5b7b226964223a2261222c2261646472657373223a22613a31222c22766f746572223a747275657d5d7d',
  ],
])('the encoding of %s never changes', (_, record, bytes) => {
  expect(record.toString('hex')).toBe(bytes)
})
