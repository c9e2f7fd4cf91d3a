import type { Stores } from '../state/namespaces/stores.ts'
import { envelopeOf } from '../state/namespaces/envelope.ts'
import { memory } from '../system/memory.ts'
import {
  authorOf,
  decodeCommand,
  encodeCommand,
  stampOf,
  timeOf,
  type EntryStamp,
  withAuthor,
  type Author,
  type Command,
  type StateReader,
} from '../state/index.ts'
import type { StateMachine } from '../raft/index.ts'
import type { Receipts } from './receipts/receipts.ts'

/** Data is copied for the network and the disk on its way here, and these copies are garbage by now. */
const copiesPerEntry = 3

/** Connects Raft to the state store: log entries in, results out. */
export function stateMachine(
  state: Pick<Stores, 'schema' | 'apply' | 'flush' | 'snapshot' | 'restore'>,
  receipts?: Receipts,
): StateMachine {
  return {
    apply(index, data) {
      memory.noteGrowth(copiesPerEntry * data.length)
      const envelope = envelopeOf(data)
      const entry = envelope ? data.subarray(envelope.length) : data
      const command = decodeCommand(entry, state.schema)
      const result = state.apply(index, command, timeOf(entry), authorOf(entry), envelope)
      const stamp = stampOf(entry)
      if (stamp) receipts?.add(stamp, index, result)
      return result
    },
    flush: () => state.flush(),
    snapshot: () => state.snapshot(),
    restore(origin) {
      const restore = state.restore(origin)
      return {
        add(chunk) {
          memory.noteGrowth(copiesPerEntry * chunk.length)
          restore.add(chunk)
        },
        finish(index) {
          restore.finish(index)
          if (origin === 'snapshot') receipts?.skipTo(index)
        },
      }
    },
  }
}

type EntryTarget = Pick<StateReader, 'versionLimits' | 'schema' | 'envelope'>

/** Encodes a command as a log entry that can change only this state. */
export function entryOf(command: Command, state: EntryTarget, author?: Author, stamp?: EntryStamp): Buffer {
  const entry = bareEntryOf(command, state, author, stamp)
  return state.envelope ? Buffer.concat([state.envelope, entry]) : entry
}

function bareEntryOf(
  command: Command,
  { versionLimits, schema }: EntryTarget,
  author?: Author,
  stamp?: EntryStamp,
): Buffer {
  const entry = encodeCommand(command, Math.floor(Date.now() / 1_000), schema, stamp)
  if (author === undefined) return entry
  // Only their versions keep the author of keys.
  const isAboutKeys = command.type.startsWith('kv-') || command.type === 'transaction'
  return isAboutKeys && versionLimits.perKey === 0 ? entry : withAuthor(entry, author)
}
