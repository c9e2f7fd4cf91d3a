/** Fits the difference of one service into the quota, and orders its writes. Pure. */
import type { Steps } from '../../../base/steps.ts'
import { recordBytes } from '../../../state/usage/footprint.ts'
import { importKey, type ImportData } from '../state/imports.ts'
import { differsOnlyInStatus, type ServiceDiff } from './import-diff.ts'

/** A change that must stay within one log entry. */
export interface RowWrite {
  readonly put?: ImportData
  readonly status?: readonly [key: string, status: ImportData['status']]
  /** A key. */
  readonly removed?: string
  /** What it adds to the quota. */
  readonly growth: number
  /** Whether it adds an instance without replacing one. */
  readonly isAddition?: true
}

export interface Room {
  /** Negative while the reserve is in use. */
  readonly bytes: number
  /** What replacements may use beyond that. */
  readonly reserveBytes: number
}

export interface ImportPlan {
  readonly writes: readonly RowWrite[]
  /** How many instances are left out. */
  readonly unfit: number
}

const healthRank = { passing: 0, none: 0, warning: 1, critical: 2 } as const

const removal = (row: ImportData): RowWrite => ({ removed: importKey(row), growth: -recordBytes(row) })

/**
 * A large service takes several log entries, and readers see each. So every removal goes together with an addition for
 * as long as there are any, with the healthy ones first. A deployment that replaces all instances never empties it.
 */
export function* planImport({ added, changed, removed }: ServiceDiff, room: Room): Steps<ImportPlan> {
  const writes: RowWrite[] = []
  const removals: RowWrite[] = []
  let free = room.bytes
  let unfit = 0
  const fits = (bytes: number, isReplacement: boolean): boolean => {
    const isFit = bytes <= Math.max(0, free + (isReplacement ? room.reserveBytes : 0))
    if (isFit) free -= bytes
    else unfit++
    return isFit
  }
  // Those beyond the number of additions make room for all others. The rest count against their own replacement.
  for (const row of removed) yield removals.push(removal(row))
  for (const { growth } of removals.slice(added.length)) free -= growth
  const outgrown: RowWrite[] = []
  for (const change of changed) {
    const { before, after } = change
    const growth = recordBytes(after) - recordBytes(before)
    if (differsOnlyInStatus(change)) writes.push({ status: [importKey(after), after.status], growth: 0 })
    else if (fits(growth, true)) writes.push({ put: after, growth })
    // Its old address or port would be a wrong answer.
    else outgrown.push(removal(before))
    yield
  }
  const byHealth = added.toSorted((a, b) => healthRank[a.status] - healthRank[b.status])
  for (const [at, put] of byHealth.entries()) {
    const replaced = removals[at]
    const growth = recordBytes(put) + (replaced?.growth ?? 0)
    if (fits(growth, replaced !== undefined))
      writes.push({ ...(replaced ?? { isAddition: true }), put, growth })
    else if (replaced) outgrown.push(replaced)
    yield
  }
  return { writes: [...writes, ...outgrown, ...removals.slice(added.length)], unfit }
}

/** What remains of a write that the registry has refused: failures and removals always arrive. */
export function withoutGrowth({ put, status, removed }: RowWrite): RowWrite {
  const newStatus = status ?? (put && ([importKey(put), put.status] as const))
  return { ...(newStatus && { status: newStatus }), ...(removed !== undefined && { removed }), growth: 0 }
}
