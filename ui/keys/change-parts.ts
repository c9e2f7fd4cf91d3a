/**
 * Finds the other parts of an import, copy or sync that took several writes. Undoing only the newest would
 * restore 3 of 130 keys, and say “Done”. The servers do not record what belongs together, so this guesses. Pure.
 */
import type { KeyEdit } from '../../sdk/src/gen/api.ts'

const gapMsMax = 5_000
const linksMax = 10
/** Nobody writes so many keys by hand. Transactions for Consul are full at this size. */
const bulkKeysMin = 63

export interface Part {
  readonly index: number
  readonly at: number
  readonly keys: readonly string[]
}

const topFolderOf = (key: string): string => key.slice(0, key.indexOf('/') + 1)

function areNeighbours(one: Part, other: Part): boolean {
  if (Math.abs(one.at - other.at) > gapMsMax) return false
  const [earlier, later] = one.index < other.index ? [one, other] : [other, one]
  const folders = new Set(earlier.keys.map(topFolderOf))
  const isImportAtRoot =
    earlier.keys.length >= bulkKeysMin && (folders.size > 1 || later.keys.length >= bulkKeysMin)
  return isImportAtRoot || later.keys.some((key) => folders.has(topFolderOf(key)))
}

/** Edits and parts are newest first. */
export function otherPartsOf(index: number, edits: readonly KeyEdit[]): Part[] {
  const author = edits.find(({ Index }) => Index === index)?.Author?.AccessorID
  const byIndex = Map.groupBy(
    edits.filter(({ Author }) => Author?.AccessorID === author),
    ({ Index }) => Index,
  )
  const all = [...byIndex].map(([index, some]) => ({
    index,
    at: Date.parse(some[0]?.Time ?? ''),
    keys: some.map(({ Key }) => Key),
  }))
  const own = all.find((part) => part.index === index)
  if (!own) return []
  // A plan writes each key once, which tells its parts from busy keys and from the import before it.
  const written = new Set(own.keys)
  const follow = (candidates: readonly Part[]): Part[] => {
    const found: Part[] = []
    for (const part of candidates) {
      // An unrelated write in between must not end the chain.
      const isLinked = [own, ...found.slice(-linksMax)].some((each) => areNeighbours(each, part))
      if (!isLinked || part.keys.some((key) => written.has(key))) continue
      found.push(part)
      for (const key of part.keys) written.add(key)
    }
    return found
  }
  const place = all.indexOf(own)
  return [...follow(all.slice(0, place).reverse()).reverse(), ...follow(all.slice(place + 1))]
}
