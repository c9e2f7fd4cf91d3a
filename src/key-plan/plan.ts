/** Decides which writes make the keys below a prefix equal to a source. */
import { compareText } from '../base/order.ts'
import { isSame, type Content, type Steps, type StoredKey } from './content.ts'
import type { Problem } from './problem.ts'

export interface SourceEntry {
  /** Relative to the prefix. */
  readonly name: string
  readonly value: Uint8Array
  /** Undefined keeps the flags of the target. */
  readonly flags?: string | undefined
  readonly expire?: string | undefined
  readonly isLocked?: boolean
  /** The `ModifyIndex`, if the source is another prefix. */
  readonly index?: number
  /** What an export names as its namespace, unchecked. */
  readonly namespace?: unknown
  /** What problems call it, if not `name`. */
  readonly origin?: string
}

/** One side is undefined if the key is created or deleted. */
export interface Edit {
  readonly key: string
  readonly before: Content | undefined
  readonly after: Content | undefined
  /** The `ModifyIndex` that the key must still have; 0 if it must not exist. */
  readonly index: number
}

export interface Skipped {
  readonly key: string
  readonly reason: 'locked' | 'expiring'
}

export interface Plan {
  /** Sorted by key. */
  readonly edits: readonly Edit[]
  readonly unchanged: number
  readonly skipped: readonly Skipped[]
  /** A plan with problems must not be applied. */
  readonly problems: readonly Problem[]
}

export interface PlanOptions {
  /** Empty, or with a final slash. */
  readonly prefix: string
  /** Whether to delete a name that the source lacks. Without it, nothing is deleted. */
  readonly prunes?: ((name: string) => boolean) | undefined
  /** Writes expiring keys like all others, as an import does. */
  readonly copiesExpiry?: boolean
  /** Accepts names such as `a//b`, which existing keys may have. */
  readonly allowsAnyName?: boolean
}

export type Action = 'create' | 'change' | 'delete'

export const actionOf = ({ before, after }: Edit): Action =>
  !after ? 'delete' : before ? 'change' : 'create'

export const byKey = (a: { readonly key: string }, b: { readonly key: string }): number =>
  compareText(a.key, b.key)

/** A final slash is allowed, and marks a folder. */
export const isGoodName = (name: string): boolean =>
  !/[\p{Cc}\p{Cs}\\]|^\/|\/\/|(?:^|\/)\.\.?(?:\/|$)/u.test(name)

export function* plan(
  source: Iterable<SourceEntry>,
  target: Iterable<StoredKey>,
  { prefix, prunes, copiesExpiry = false, allowsAnyName = false }: PlanOptions,
): Steps<Plan> {
  const [edits, skipped, problems]: [Edit[], Skipped[], Problem[]] = [[], [], []]
  const reasonToSkip = (each: SourceEntry | StoredKey | undefined): Skipped['reason'] | undefined =>
    each?.isLocked ? 'locked' : each?.expire !== undefined && !copiesExpiry ? 'expiring' : undefined
  const wanted = yield* byFullName(source, prefix, allowsAnyName, problems)
  const remaining = new Map<string, StoredKey>()
  for (const stored of target) yield void remaining.set(stored.key, stored)
  let [unchanged, isEmpty] = [0, true]
  for (const [key, entry] of wanted) {
    const before = remaining.get(key)
    remaining.delete(key)
    const after = { value: entry.value, flags: entry.flags ?? before?.flags ?? '0', expire: entry.expire }
    const [inSource, inTarget] = [reasonToSkip(entry), reasonToSkip(before)]
    // A source of nothing but folders and locks would prune every value.
    if (!inSource && !(prunes && key.endsWith('/'))) isEmpty = false
    if (inSource) skipped.push({ key, reason: inSource })
    else if (inTarget && isSame(before, { ...after, expire: before?.expire }))
      skipped.push({ key, reason: inTarget })
    else if (inTarget) problems.push({ code: inTarget, name: key })
    else if (isSame(before, after)) unchanged++
    else edits.push({ key, before, after, index: before?.index ?? 0 })
    yield
  }
  for (const [key, before] of remaining) {
    const reason = reasonToSkip(before)
    if (reason) skipped.push({ key, reason })
    else if (prunes?.(key.slice(prefix.length)))
      edits.push({ key, before, after: undefined, index: before.index })
    yield
  }
  if (isEmpty && problems.length === 0) problems.push({ code: 'empty-source', name: '' })
  return { edits: edits.sort(byKey), unchanged, skipped: skipped.sort(byKey), problems }
}

function* byFullName(
  source: Iterable<SourceEntry>,
  prefix: string,
  allowsAnyName: boolean,
  problems: Problem[],
): Steps<Map<string, SourceEntry>> {
  const entries = new Map<string, SourceEntry>()
  for (const entry of source) {
    const [key, name] = [prefix + entry.name, entry.origin ?? entry.name]
    const other = entries.get(key)
    if (key === '' || !(allowsAnyName || isGoodName(entry.name))) problems.push({ code: 'bad-name', name })
    else if (other) problems.push({ code: 'collision', name, detail: other.origin ?? other.name })
    else entries.set(key, entry)
    yield
  }
  return entries
}

/** The edits that undo these, as long as nobody has touched their keys since the change with this index. */
export function invert(edits: readonly Edit[], index: number): Edit[] {
  return edits.map(({ key, before, after }) => ({
    key,
    before: after,
    after: before,
    index: after ? index : 0,
  }))
}
