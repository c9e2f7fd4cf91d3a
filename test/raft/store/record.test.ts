import { expect, test } from 'vitest'
import {
  decodeBlock,
  decodeIdentity,
  decodeStart,
  decodeState,
  encodeIdentity,
} from '../../../src/raft/store/record.ts'
import { entriesFrom } from './log-entries.ts'
import { encodeBlock, encodeStart, encodeState } from './old-log.ts'

test.each([
  ['entries', encodeBlock(entriesFrom(7, [1, 2], 5)), decodeBlock],
  ['term and vote', encodeState({ hard: { term: 3, votedFor: 'a' }, commit: 5, lastIndex: 8 }), decodeState],
  ['the beginning', encodeStart({ index: 5, term: 2 }), decodeStart],
  ['the owner', encodeIdentity({ format: 1, node: 'a', cluster: 'dc1' }), decodeIdentity],
])('a single wrong bit in the record of %s is detected', (_, record, decode) => {
  expect(decode(record)).toBeDefined()
  for (let bit = 0; bit < 8 * record.length; bit++) {
    const wrong = Buffer.from(record)
    wrong.writeUInt8(wrong.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3)
    expect(decode(wrong)).toBeUndefined()
  }
})
