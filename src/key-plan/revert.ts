/** Plans the undo of recorded changes. */
import { contentOf, isSame, type Content, type ContentJson, type Steps, type StoredKey } from './content.ts'
import { byKey, type Edit } from './plan.ts'

/** A row of `GET /v1/kv-changes?change=N`. */
export interface RecordedChange {
  readonly Index: number
  readonly Keys: readonly {
    readonly Key: string
    readonly Before?: ContentJson | null
    readonly After?: ContentJson | null
    readonly WasHeld?: boolean
  }[]
  readonly Complete?: boolean
  readonly Reasons?: readonly string[]
}

export interface Conflict {
  readonly key: string
  readonly reason: 'changed' | 'already-reverted' | 'locked' | 'expiring'
}

export interface Revert {
  /** For the keys without a conflict. */
  readonly edits: readonly Edit[]
  readonly conflicts: readonly Conflict[]
}

export const keyCountOf = (changes: readonly RecordedChange[]): number =>
  changes.reduce((sum, { Keys }) => sum + Keys.length, 0)

/** `keyCount` is the number of keys that the changes are known to have written. It proves what the server cannot. */
export function areComplete(changes: readonly RecordedChange[], keyCount?: number): boolean {
  if (keyCount === undefined) return changes.every(({ Complete }) => Complete)
  return (
    keyCount === keyCountOf(changes) && !changes.some(({ Reasons }) => Reasons?.includes('outside-prefix'))
  )
}

export function* planRevert(changes: readonly RecordedChange[], target: Iterable<StoredKey>): Steps<Revert> {
  const stored = new Map<string, StoredKey>()
  for (const each of target) yield void stored.set(each.key, each)
  const unwound = new Map<string, Content | undefined>()
  const changed = new Set<string>()
  for (const { Keys } of changes.toSorted((a, b) => b.Index - a.Index)) {
    for (const { Key: key, Before, After } of Keys) {
      const content = unwound.has(key) ? unwound.get(key) : stored.get(key)
      if (!isSame(content, After ? contentOf(After) : undefined)) changed.add(key)
      unwound.set(key, Before ? contentOf(Before) : undefined)
      yield
    }
  }
  const [edits, conflicts]: [Edit[], Conflict[]] = [[], []]
  for (const [key, after] of unwound) {
    const before = stored.get(key)
    if (before?.isLocked) conflicts.push({ key, reason: 'locked' })
    else if (before?.expire !== undefined) conflicts.push({ key, reason: 'expiring' })
    else if (changed.has(key))
      conflicts.push({ key, reason: isSame(before, after) ? 'already-reverted' : 'changed' })
    else if (!isSame(before, after)) edits.push({ key, before, after, index: before?.index ?? 0 })
    yield
  }
  return { edits: edits.sort(byKey), conflicts: conflicts.sort(byKey) }
}
