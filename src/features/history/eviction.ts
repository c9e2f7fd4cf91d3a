/** Chooses the entries that a full history drops. All servers must choose alike, so these rules are part of the format. */
import type { Entry } from './records.ts'

/** A full history keeps this many changes of each check. */
export const changesPerCheck = 64

/** Shares of the limit. */
const shares = {
  /** The newest entries stay whatever caused them, so that a reader who follows the history misses none. */
  recent: 1 / 32,
  /** A service loses none of these entries to make room for other services. */
  service: 1 / 32,
  /** An eviction leaves at most this much, so that evictions are rare. */
  enough: 7 / 8,
  /** What remains if the oldest entries have to go. */
  target: 3 / 4,
}

export function entryBytes(entry: Entry): number {
  const { node, serviceId, serviceName, checkId, checkName, output } = entry
  return (
    220 +
    node.length +
    serviceId.length +
    serviceName.length +
    checkId.length +
    checkName.length +
    output.length
  )
}

/** Returns a new list. Flapping checks lose entries first, then the busiest services, and only then everybody. */
export function evict(entries: readonly Entry[], bytesMax: number): Entry[] {
  const recent = newest(entries, bytesMax * shares.recent)
  const [enough, target] = [shares.enough, shares.target].map(
    (share) => bytesMax * share - bytesOf(recent),
  ) as [number, number]
  let older = withoutFlapping(entries.slice(0, entries.length - recent.length))
  if (bytesOf(older) > enough) older = withoutBusiest(older, { target, floor: bytesMax * shares.service })
  if (bytesOf(older) > enough) older = target > 0 ? newest(older, target) : []
  return older.concat(recent)
}

function bytesOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, entry) => sum + entryBytes(entry), 0)
}

/** At least one. */
function newest(entries: readonly Entry[], bytesMax: number): Entry[] {
  let bytes = 0
  const lastDropped = entries.findLastIndex((entry) => (bytes += entryBytes(entry)) > bytesMax)
  return entries.slice(Math.min(lastDropped + 1, entries.length - 1))
}

/** The check of a node changes all of its instances in one log entry, which counts once. */
function withoutFlapping(entries: readonly Entry[]): Entry[] {
  const byNode = new Map<string, Map<string, { changes: number; index: number }>>()
  return keepFromNewest(entries, ({ node, checkId, createIndex }) => {
    if (checkId === '') return true
    const checks = byNode.get(node) ?? new Map<string, { changes: number; index: number }>()
    const seen = checks.get(checkId) ?? { changes: 0, index: 0 }
    if (seen.changes === 0) byNode.set(node, checks.set(checkId, seen))
    if (seen.index !== createIndex) seen.changes++
    seen.index = createIndex
    return seen.changes <= changesPerCheck
  })
}

/** Gives all services the same allowance. The entries of all nodes together count as one service. */
function withoutBusiest(entries: readonly Entry[], sizes: { target: number; floor: number }): Entry[] {
  const used = new Map<string, number>()
  const add = (entry: Entry): number => {
    const bytes = (used.get(entry.serviceName) ?? 0) + entryBytes(entry)
    used.set(entry.serviceName, bytes)
    return bytes
  }
  for (const entry of entries) add(entry)
  const allowance = Math.max(sizes.floor, fairShare([...used.values()], sizes.target))
  used.clear()
  return keepFromNewest(entries, (entry) => add(entry) <= allowance)
}

/** Max-min fairness: the largest share with which all demands together fit into `total`. */
function fairShare(demands: readonly number[], total: number): number {
  let left = total
  for (const [at, demand] of Float64Array.from(demands).sort().entries()) {
    const share = left / (demands.length - at)
    if (demand > share) return share
    left -= demand
  }
  return Infinity
}

function keepFromNewest(entries: readonly Entry[], isKept: (entry: Entry) => boolean): Entry[] {
  return entries.toReversed().filter(isKept).reverse()
}
