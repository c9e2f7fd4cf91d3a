/** Decides which entries are evicted first. */
import type { Entry } from './entry.ts'
import type { View } from './view.ts'

/** An entry in use is retained for as long as Consul agents retain theirs. */
const usedIdleMsMax = 3 * 86_400_000
const otherIdleMsMax = 600_000
/** DNS clients have given up by then. */
const unloadedIdleMsMax = 5_000
/** After this time without a reader, an entry makes room for a new one. */
const disusedMs = 3_600_000

export const rank = { missing: 0, askedOnce: 1, disused: 2, inUse: 3, pinned: 4 } as const

/** A new entry only displaces those below `inUse`. */
export function rankOf(entry: Entry, nowMs: number): number {
  if (entry.isPinned) return rank.pinned
  if (entry.waiting > 0) return rank.inUse
  if (!entry.hasExisted && entry.kind !== 'rights') return rank.missing
  if (!entry.isRepeated) return rank.askedOnce
  return nowMs - entry.usedAtMs > disusedMs ? rank.disused : rank.inUse
}

/** Among entries in use, the newest is evicted first, because it is the one that does not fit. */
export function inOrderOfEviction<T extends { readonly entry: Entry }>(
  all: readonly T[],
  nowMs: number,
): T[] {
  return all.toSorted(({ entry: a }, { entry: b }) => {
    const [rankA, rankB] = [rankOf(a, nowMs), rankOf(b, nowMs)]
    return rankA - rankB || (rankA < rank.inUse ? a.usedAtMs - b.usedAtMs : b.createdAtMs - a.createdAtMs)
  })
}

/** An entry that no server confirms could not be fetched again, so it is retained. */
export function isIdle(view: View, entry: Entry, nowMs: number): boolean {
  const own = rankOf(entry, nowMs)
  if (own >= rank.inUse) return false
  const idleMs = nowMs - entry.usedAtMs
  if (!entry.contact) return idleMs > unloadedIdleMsMax
  // Without the token's secret, the agent cannot even find out whether a server would confirm the entry.
  const staysLong = own === rank.disused || view.secret === undefined
  return !view.isDown(entry) && idleMs > (staysLong ? usedIdleMsMax : otherIdleMsMax)
}
