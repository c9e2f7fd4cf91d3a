/** Chooses the entries to evict from a full history. All servers must choose identically, so these rules are part of the format. */
import type { Entry } from './records.ts'

/** A full history retains this many changes per check. */
export const changesPerCheck = 64

/** Fractions of the size limit. */
const shares = {
  /** The newest entries are always retained, so that a reader who follows the history misses none. */
  recent: 1 / 32,
  /** Each service's guaranteed share, which is never evicted to make room for other services. */
  service: 1 / 32,
  /** An eviction leaves at most this much, so that evictions are rare. */
  enough: 7 / 8,
  /** The size to shrink to if the oldest entries must be evicted. */
  target: 3 / 4,
}

/** The size of an entry, not counting its strings. */
export const entryOverheadBytes = 240

/** Returns 0 if there is no check. Otherwise a 30-bit hash, which V8 stores as a small integer without allocating. */
export function hashOfCheck(node: string, checkId: string): number {
  if (checkId === '') return 0
  let hash = 0
  for (let at = 0; at < node.length; at++) hash = Math.imul(hash ^ node.charCodeAt(at), 0x9e3779b1)
  for (let at = 0; at < checkId.length; at++) hash = Math.imul(hash ^ checkId.charCodeAt(at), 0x85ebca77)
  return hash >>> 2 || 1
}

/** Returns a new list. Flapping checks lose entries first, then the busiest services, and only then everyone. */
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

export function bytesOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, entry) => sum + entry.bytes, 0)
}

/** Always returns at least one entry. */
function newest(entries: readonly Entry[], bytesMax: number): Entry[] {
  let bytes = 0
  const lastDropped = entries.findLastIndex((entry) => (bytes += entry.bytes) > bytesMax)
  return entries.slice(Math.min(lastDropped + 1, entries.length - 1))
}

/** A node check changes all instances on the node in one log entry, which counts as one change. */
function withoutFlapping(entries: readonly Entry[]): Entry[] {
  // Most checks change rarely. Counting per hash identifies them without reading their names.
  const slots = new Uint32Array(65_536)
  for (const { checkHash } of entries) slots[checkHash >>> 14]! += Math.sign(checkHash)
  const byCheck = new Map<string, { changes: number; index: number }>()
  return keepFromNewest(entries, ({ checkHash, node, checkId, createIndex }) => {
    if (checkHash === 0 || (slots[checkHash >>> 14] as number) <= changesPerCheck) return true
    const key = `${node.length}:${node}${checkId}`
    const seen = byCheck.get(key) ?? { changes: 0, index: 0 }
    byCheck.set(key, seen)
    if (seen.index !== createIndex) seen.changes++
    seen.index = createIndex
    return seen.changes <= changesPerCheck
  })
}

/** Gives all services the same allowance. The entries of all nodes together count as one service. */
function withoutBusiest(entries: readonly Entry[], sizes: { target: number; floor: number }): Entry[] {
  const services = new Map<string, { bytes: number }>()
  const serviceAt = entries.map(({ serviceName, bytes }) => {
    let service = services.get(serviceName)
    if (!service) services.set(serviceName, (service = { bytes: 0 }))
    service.bytes += bytes
    return service
  })
  const demands = Array.from(services.values(), ({ bytes }) => bytes)
  const allowance = Math.max(sizes.floor, fairShare(demands, sizes.target))
  return entries.filter(({ bytes }, at) => {
    const service = serviceAt[at] as { bytes: number }
    if (service.bytes <= allowance) return true
    service.bytes -= bytes
    return false
  })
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
