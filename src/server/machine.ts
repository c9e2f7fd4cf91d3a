import { gates } from '../base/format-level.ts'
import { memory } from '../base/system/memory.ts'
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
  type StateStore,
} from '../state/index.ts'
import type { StateMachine } from '../raft/index.ts'
import type { Receipts } from './receipts/receipts.ts'

/** Data is copied for the network and the disk on its way here, and these copies are garbage by now. */
const copiesPerEntry = 3

/** Connects Raft to the state store: log entries in, results out. */
export function stateMachine(state: StateStore, receipts?: Receipts): StateMachine {
  return {
    apply(index, data) {
      memory.noteGrowth(copiesPerEntry * data.length)
      const result = state.apply(index, decodeCommand(data, state.schema), timeOf(data), authorOf(data))
      const stamp = stampOf(data)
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

/** Encodes a command as a log entry. It includes the time from format level 4, and before that if the state retains key versions. */
export function entryOf(
  command: Command,
  { versionLimits, formatLevel, schema }: Pick<StateReader, 'versionLimits' | 'formatLevel' | 'schema'>,
  author?: Author,
  stamp?: EntryStamp,
): Buffer {
  const isTimed = formatLevel >= gates.entryTimes || versionLimits.perKey > 0
  const writtenAt = isTimed ? Math.floor(Date.now() / 1_000) : undefined
  const entry = encodeCommand(command, writtenAt, formatLevel, schema, stamp)
  if (author === undefined || formatLevel < gates.authors) return entry
  const isAboutKeys = command.type.startsWith('kv-') || command.type === 'transaction'
  const keepsAuthor = versionLimits.perKey > 0 || (formatLevel >= gates.featureAuthors && !isAboutKeys)
  return keepsAuthor ? withAuthor(entry, author) : entry
}
