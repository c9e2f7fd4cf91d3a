/** Splits lists of keys into pages, so that other work can run between the pages of a long list. */
import { isDeleted, type DeletedRange } from './tables/deleted-ranges.ts'
import { byteOrdered, endOfPrefix, type OrderedMap } from './tables/ordered-map.ts'
import type { KvRecord } from './records.ts'

/**
 * Number of records visited per page, which takes some tenths of a millisecond. Shorter lists have no pages.
 */
export const pageSize = 4_096

/** All keys as of one moment. */
export interface KeyView {
  readonly records: OrderedMap<KvRecord>
  readonly unswept: readonly DeletedRange[]
}

/** How `?keys` shortens names: each ends after the first separator behind the prefix, and is listed once. */
export interface Cut {
  readonly prefix: string
  /** Empty for whole names. */
  readonly separator: string
}

/** Pages may be empty. With `tombstones`, they include those of deleted keys. */
export function* recordPages(
  { records, unswept }: KeyView,
  prefix: string,
  { tombstones = false } = {},
): Generator<readonly KvRecord[]> {
  const low = byteOrdered(prefix)
  for (let from: string | undefined = low; from !== undefined;) {
    const page: KvRecord[] = []
    let next: string | undefined
    // Faster than an iterator, and it compares only the keys at the edges of each node.
    records.forRange(from, endOfPrefix(low), false, (slot, record, looked) => {
      if (looked === pageSize) return { break: (next = slot) }
      const isShown = tombstones || record.createIndex !== 0
      if (isShown && !(unswept.length > 0 && isDeleted(unswept, slot, record))) page.push(record)
      return undefined
    })
    yield page
    from = next
  }
}

export function* namePages(view: KeyView, cut: Cut): Generator<readonly string[]> {
  if (cut.separator !== '') return yield* folderPages(view, cut)
  for (const page of recordPages(view, cut.prefix)) yield shownNames(page, cut)
}

function* folderPages(view: KeyView, cut: Cut): Generator<readonly string[]> {
  const low = byteOrdered(cut.prefix)
  let names: string[] = []
  let last: string | undefined
  let looked = 0
  for (let from: string | undefined = low; from !== undefined;) {
    let next: string | undefined
    for (const [slot, record] of view.records.entries(from, [])) {
      if (!slot.startsWith(low)) break
      looked += 1
      if (looked % pageSize === 0) {
        yield names
        names = []
      }
      if (record.createIndex === 0 || isDeleted(view.unswept, slot, record)) continue
      const shown = shownName(record.key, cut)
      if (shown === last) {
        // Skip all keys that are shown under the same name.
        next = endOfPrefix(byteOrdered(shown))
        break
      }
      last = shown
      names.push(shown)
    }
    from = next
  }
  yield names
}

export function shownNames(records: readonly KvRecord[], cut: Cut): string[] {
  if (cut.separator === '') return records.map((record) => record.key)
  const names: string[] = []
  for (const { key } of records) {
    const shown = shownName(key, cut)
    if (shown !== names.at(-1)) names.push(shown)
  }
  return names
}

function shownName(key: string, { prefix, separator }: Cut): string {
  const at = separator === '' ? -1 : key.indexOf(separator, prefix.length)
  return at < 0 ? key : key.slice(0, at + separator.length)
}
