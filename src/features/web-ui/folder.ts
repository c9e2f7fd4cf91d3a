/** Summarizes the keys and subfolders directly in a KV folder, without their values. */
import type { Steps } from '../../base/steps.ts'
import { timeOfSeconds } from '../../consul-json/kv.ts'
import type { KeyEdit } from '../../state/reader.ts'
import type { KvRecord } from '../../state/records.ts'

interface Entry {
  /** Ends with a slash for a folder. */
  readonly Key: string
  Keys: number
  Bytes: number
  Locks: number
  /** When one of its keys was last written, as long as that version is retained. */
  Time?: string
}

const entriesMax = 10_000

/** `records` are those that the caller may see. No other key affects the result. */
export function* entriesOf(
  prefix: string,
  records: readonly KvRecord[],
  newestFirst: Iterable<KeyEdit>,
): Steps<readonly Entry[]> {
  const entries = new Map<string, Entry>()
  const entryOfKey = new Map<string, Entry>()
  for (const { key, value, session } of records) {
    const name = key.slice(0, key.indexOf('/', prefix.length) + 1 || undefined)
    if (entries.size === entriesMax && !entries.has(name)) break
    const entry = entries.getOrInsert(name, { Key: name, Keys: 0, Bytes: 0, Locks: 0 })
    entryOfKey.set(key, entry)
    entry.Keys += 1
    entry.Bytes += value?.length ?? 0
    if (session !== undefined) entry.Locks += 1
    yield
  }
  for (const { key, writtenAt } of newestFirst) {
    const entry = entryOfKey.get(key)
    if (entry) entry.Time ??= timeOfSeconds(writtenAt)
    yield
  }
  return [...entries.values()]
}
