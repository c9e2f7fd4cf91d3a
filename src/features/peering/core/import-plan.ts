/** Fits the difference of one service into the quota, and orders its writes. Pure. */
import type { Steps } from '../../../base/steps.ts'
import { formatBytes } from '../../../formats/bytes.ts'
import { recordBytes } from '../../../state/usage/footprint.ts'
import { importKey, type ImportData } from '../state/imports.ts'
import { differsOnlyInStatus, type Replacement, type ServiceDiff } from './import-diff.ts'

/** A change that must stay within one log entry. */
export interface RowWrite {
  readonly put?: ImportData
  readonly status?: readonly [key: string, status: ImportData['status']]
  /** A key. */
  readonly removed?: string
  /** What it adds to the quota. */
  readonly growth: number
  /** Whether it adds an instance without replacing one, and so may not use a reserve. */
  readonly isAddition?: true
  /** What must be written even if there is no room for this: failures and removals always arrive. */
  readonly fallback?: RowWrite
}

export interface Room {
  /** Negative while the reserve is in use. */
  readonly bytes: number
  /** What replacements may use beyond that. */
  readonly reserveBytes: number
}

/** The part of a namespace's limit for imports that replacements may add. */
const reserveShare = 1 / 8

export interface Usage {
  /** For all imports of the namespace. */
  readonly limitBytes: number
  readonly importedBytes: number
  /** What other records leave of the registry's quotas. */
  readonly freeBytes: number
}

/** The peers of a namespace draw on one limit, in the order in which they come. */
export function commonRoom({ limitBytes, importedBytes, freeBytes }: Usage): Room {
  return { bytes: Math.min(limitBytes - importedBytes, freeBytes), reserveBytes: limitBytes * reserveShare }
}

/**
 * One peer that exports too much would fill that limit, and no new instance of the others would arrive. So each may
 * always use an equal part of it, and replace its instances as if it were alone, up to twice the limit for all together.
 */
export function ownRoom(
  usage: Usage,
  { ownBytes, peers }: { readonly ownBytes: number; readonly peers: number },
): Room {
  const { limitBytes, importedBytes, freeBytes } = usage
  const spareBytes = 2 * limitBytes - importedBytes
  const ofPart = Math.min(limitBytes / peers - ownBytes, spareBytes, freeBytes)
  const bytes = Math.max(commonRoom(usage).bytes, ofPart)
  const forReplacements = Math.min(limitBytes * (1 + reserveShare) - ownBytes, spareBytes)
  return { bytes, reserveBytes: Math.max(0, forReplacements - bytes) }
}

/** The limit that leaves less room. */
export function describeLimit({ limitBytes, importedBytes, freeBytes }: Usage): string {
  return freeBytes < limitBytes - importedBytes
    ? 'the quota of the registry or the namespace is used up'
    : `imports may take ${formatBytes(limitBytes)}, a quarter of the quota`
}

export interface ImportPlan {
  readonly writes: readonly RowWrite[]
  /** How many instances are left out, or outdated. */
  readonly unfit: number
}

const healthRank = { passing: 0, none: 0, warning: 1, critical: 2 } as const

const removal = (row: ImportData): RowWrite => ({ removed: importKey(row), growth: -recordBytes(row) })
const statusChange = (row: ImportData): RowWrite => ({ status: [importKey(row), row.status], growth: 0 })
const endpointOf = ({ node, service }: ImportData): string =>
  `${service.address || node.address} ${service.port}`

function update(change: Replacement): RowWrite {
  const { before, after } = change
  if (differsOnlyInStatus(change)) return statusChange(after)
  // Old tags are better than no instance, but an old address would be a wrong answer.
  const fallback = endpointOf(before) === endpointOf(after) ? statusChange(after) : removal(before)
  return { put: after, growth: recordBytes(after) - recordBytes(before), fallback }
}

function addition(put: ImportData, replaced: ImportData | undefined, isSuccessor: boolean): RowWrite {
  if (!replaced) return { put, growth: recordBytes(put), ...(!isSuccessor && { isAddition: true }) }
  const fallback = removal(replaced)
  return { ...fallback, put, growth: recordBytes(put) + fallback.growth, fallback }
}

/**
 * A large service takes several log entries, and readers see each. So every removal goes together with an addition for
 * as long as there are any, with the healthy ones first. A deployment that replaces all instances never empties it.
 * `vacancies` further additions replace instances that earlier messages have removed.
 */
export function* planImport(
  { added, changed, removed }: Pick<ServiceDiff, 'added' | 'changed' | 'removed'>,
  room: Room,
  vacancies = 0,
): Steps<ImportPlan> {
  const wanted: RowWrite[] = []
  for (const change of changed) {
    wanted.push(update(change))
    yield
  }
  const byHealth = added.toSorted((a, b) => healthRank[a.status] - healthRank[b.status])
  for (const [at, row] of byHealth.entries()) {
    wanted.push(addition(row, removed[at], at < removed.length + vacancies))
    yield
  }
  const surplus: RowWrite[] = []
  for (const row of removed.slice(added.length)) {
    surplus.push(removal(row))
    yield
  }

  let free = surplus.reduce((bytes, { growth }) => bytes - growth, room.bytes)
  const fitting: RowWrite[] = []
  const fallbacks: RowWrite[] = []
  for (const write of wanted) {
    const fits = write.growth <= Math.max(0, free + (write.isAddition ? 0 : room.reserveBytes))
    if (fits) free -= write.growth
    if (fits) fitting.push(write)
    else if (write.fallback) fallbacks.push(write.fallback)
  }
  return { writes: [...fitting, ...fallbacks, ...surplus], unfit: wanted.length - fitting.length }
}
