/** Groups the kept versions of keys by the log entry that wrote them. */
import type { Steps } from '../../base/steps.ts'
import type { KeyEdit } from './key-versions.ts'

/** What one write or transaction did below a prefix. */
export interface ChangeSet extends Pick<KeyEdit, 'index' | 'writtenAt' | 'author'> {
  readonly keys: Map<string, Pick<KeyEdit, 'before' | 'after' | 'wasHeld'>>
}

/** Why a change set may lack keys. */
export type Gap = 'oldest-change' | 'version-limit' | 'outside-prefix'

const emptySet = ({ index, writtenAt, author }: KeyEdit): ChangeSet => ({
  index,
  writtenAt,
  author,
  keys: new Map(),
})

/** A transaction may write a key several times. Edits come newest first. */
function add({ keys }: ChangeSet, edit: KeyEdit): void {
  const { after, wasHeld } = keys.get(edit.key) ?? edit
  if (edit.before || after) keys.set(edit.key, { before: edit.before, after, wasHeld })
  else keys.delete(edit.key)
}

export function* newestChangeSets(
  edits: Iterable<KeyEdit>,
  prefix: string,
  limit: number,
): Steps<ChangeSet[]> {
  const sets: ChangeSet[] = []
  for (const edit of edits) {
    yield
    if (!edit.key.startsWith(prefix)) continue
    if (sets.at(-1)?.index !== edit.index) {
      if (sets.length === limit) break
      sets.push(emptySet(edit))
    }
    add(sets.at(-1) as ChangeSet, edit)
  }
  return sets
}

interface Wanted {
  readonly prefix: string
  readonly index: number
  /** How many versions each key keeps. */
  readonly perKey: number
  readonly isReadable: (key: string) => boolean
}

export function* findChangeSet(
  edits: Iterable<KeyEdit>,
  { prefix, index, perKey, isReadable }: Wanted,
): Steps<{ readonly set: ChangeSet; readonly gaps: readonly Gap[] } | undefined> {
  // Eviction by size takes the oldest rows, and may stop within a transaction. Only an older row shows that it has not.
  const gaps = new Set<Gap>(['oldest-change'])
  const rows = new Map<string, { readonly oldest: KeyEdit; readonly count: number }>()
  let set: ChangeSet | undefined
  for (const edit of edits) {
    yield
    if (edit.index < index) gaps.delete('oldest-change')
    if (edit.key.startsWith(prefix)) {
      rows.set(edit.key, { oldest: edit, count: (rows.get(edit.key)?.count ?? 0) + 1 })
      if (edit.index === index) add((set ??= emptySet(edit)), edit)
    } else if (edit.index === index && isReadable(edit.key)) gaps.add('outside-prefix')
  }
  for (const [key, { oldest, count }] of rows) {
    yield
    if (oldest.index < index) continue
    // A busy key may have been part of the change, and have lost that row to its later ones.
    if (oldest.before ? oldest.before.modifyIndex >= index : count >= perKey) gaps.add('version-limit')
    // The value from within the transaction is not the one to go back to.
    if (oldest.before?.modifyIndex === index) set?.keys.delete(key)
  }
  return set && { set, gaps: [...gaps] }
}
