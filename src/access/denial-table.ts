/** The recent denials of one agent. */
import { ownText } from '../base/own-text.ts'
import type { Denial } from '../ports/denials.ts'

export interface DenialRow extends Denial {
  readonly count: number
  /** An age, because the clocks of hosts differ. */
  readonly ageMs: number
  /** The most recent first. */
  readonly hosts: readonly string[]
  /** The name is not the one that was asked for: it was too long, or contained a secret. */
  readonly isAltered?: boolean | undefined
  /** The viewer may not read the name, which is then empty. */
  readonly isHidden?: boolean
}

export const serverRowsMax = 5_000
export const clientRowsMax = 200
/** So that one token's flood of names evicts only its own rows. */
export const tokenRowsMax = 50
export const retentionMs = 86_400_000
const hostsMax = 5

/** Changed in place, because a flood repeats the same denial. */
interface Entry {
  readonly key: string
  readonly first: DenialRow
  count: number
  lastMs: number
  hosts: readonly string[]
  lacksNodes: boolean | undefined
}

export class DenialTable {
  /** The number of rows that were evicted before their time. */
  dropped = 0
  readonly #rowsMax: number
  readonly #nowMs: () => number
  /** In both, the entry that was noted last comes last. */
  readonly #all = new Set<Entry>()
  readonly #byToken = new Map<string, Map<string, Entry>>()
  #newest: Entry | undefined

  constructor(rowsMax: number, nowMs: () => number) {
    this.#rowsMax = rowsMax
    this.#nowMs = nowMs
  }

  add(row: DenialRow): void {
    const nowMs = this.#nowMs()
    const own = this.#byToken.get(row.accessorId) ?? new Map<string, Entry>()
    const key = keyOf(row)
    const entry = own.get(key) ?? newEntry(key, row)
    note(entry, row, nowMs)
    if (entry === this.#newest) return
    this.#newest = entry
    own.delete(key)
    this.#byToken.set(row.accessorId, own.set(entry.key, entry))
    this.#all.delete(entry)
    this.#all.add(entry)
    const full = own.size > tokenRowsMax ? own : this.#all.size > this.#rowsMax ? this.#all : undefined
    const oldest = full?.values().next().value
    if (!oldest) return
    this.#remove(oldest)
    if (nowMs - oldest.lastMs < retentionMs) this.dropped++
  }

  rows(): readonly DenialRow[] {
    const nowMs = this.#nowMs()
    for (const entry of this.#all) if (nowMs - entry.lastMs >= retentionMs) this.#remove(entry)
    return Array.from(this.#all, ({ first, count, lastMs, hosts, lacksNodes }) => ({
      ...first,
      count,
      ageMs: nowMs - lastMs,
      hosts,
      lacksNodes,
    }))
  }

  /** Returns and clears everything recorded so far. */
  take(): { readonly rows: readonly DenialRow[]; readonly dropped: number } {
    const taken = { rows: this.rows(), dropped: this.dropped }
    for (const entry of this.#all) this.#remove(entry)
    this.dropped = 0
    return taken
  }

  #remove(entry: Entry): void {
    const { accessorId } = entry.first
    const own = this.#byToken.get(accessorId)
    own?.delete(entry.key)
    if (own?.size === 0) this.#byToken.delete(accessorId)
    this.#all.delete(entry)
    if (entry === this.#newest) this.#newest = undefined
  }
}

/** A name may be a slice of a long request, which must not stay in memory. The row shares the key's copy. */
function newEntry(given: string, row: DenialRow): Entry {
  const key = ownText(given)
  const right = row.right && { ...row.right, name: key.slice(key.length - row.right.name.length) }
  return { key, first: { ...row, right }, count: 0, lastMs: -Infinity, hosts: [], lacksNodes: undefined }
}

function note(entry: Entry, row: DenialRow, nowMs: number): void {
  const isExpired = nowMs - entry.lastMs >= retentionMs
  const isNewer = nowMs - row.ageMs >= entry.lastMs
  entry.count = isExpired ? row.count : entry.count + row.count
  if (isExpired) entry.hosts = row.hosts
  else if (row.hosts[0] !== entry.hosts[0])
    entry.hosts = isNewer ? joined(row.hosts, entry.hosts) : joined(entry.hosts, row.hosts)
  if (!isNewer) return
  entry.lastMs = nowMs - row.ageMs
  entry.lacksNodes = row.lacksNodes
}

const joined = (newer: readonly string[], older: readonly string[]): readonly string[] =>
  [...new Set([...newer, ...older])].slice(0, hostsMax)

/** Equal for the rows of one token that are shown as one. It ends with the name. */
export function keyOf({ result, right, isAltered = false, isHidden = false }: DenialRow): string {
  if (!right) return result
  const { resource, access, name, isBelow = false, namespace = '' } = right
  return `${result} ${namespace} ${resource} ${access} ${isBelow} ${isAltered} ${isHidden} ${name}`
}

export function mergedRow(one: DenialRow, other: DenialRow): DenialRow {
  const [newer, older] = other.ageMs <= one.ageMs ? [other, one] : [one, other]
  return { ...newer, count: one.count + other.count, hosts: joined(newer.hosts, older.hosts) }
}
