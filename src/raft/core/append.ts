import { decodeConfiguration } from './membership.ts'
import type { Parts } from './parts.ts'
import { EntryType, type Entry, type LogIndex, type Message, type MessageOf } from './types.ts'

/** Makes the log match the leader's; it must already match up to `prevIndex`. Returns the index up to which the two now agree. */
export function acceptAppend(parts: Parts, append: MessageOf<'append'>): LogIndex {
  const { log, membership } = parts
  const { prevIndex, entries } = append
  const firstNew = log.firstNew(entries)
  for (let at = firstNew; at < entries.length; at++) {
    const entry = entries[at] as Entry
    if (at === firstNew && entry.index <= log.lastIndex) {
      log.truncate(entry.index)
      membership.rollBack(entry.index)
    }
    appendEntry(parts, entry)
  }
  // After the last entry compared, our log may still hold entries of an earlier leader.
  const agreed = Math.max(log.commit, prevIndex + entries.length)
  log.commitTo(Math.max(log.commit, Math.min(append.commit, agreed)))
  return agreed
}

/** A configuration takes effect as soon as it is in the log (thesis 4.1). */
export function appendEntry({ log, membership }: Parts, entry: Entry): void {
  log.append(entry)
  if (entry.type !== EntryType.configuration) return
  const configuration = decodeConfiguration(entry.data)
  if (configuration !== undefined) membership.adopt(entry.index, configuration)
}

/**
 * Returns false for messages that no correct server sends. They are dropped before they can violate an
 * invariant, because bytes from the network must never stop this process.
 */
export function isPlausible(message: Message): boolean {
  if (message.kind !== 'append') return true
  let index: LogIndex = message.prevIndex
  let term = message.prevTerm
  for (const entry of message.entries) {
    if (entry.index !== index + 1 || entry.term < term || entry.term > message.term) return false
    if (entry.type === EntryType.configuration && decodeConfiguration(entry.data) === undefined) return false
    index = entry.index
    term = entry.term
  }
  return true
}
