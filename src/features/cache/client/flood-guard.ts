/** During a flood of new names, DNS uses the lists of all services and nodes to determine which exist, without querying a server. */
import type { Clock } from '../../../base/clock.ts'
import type { NodeRecord } from '../../../state/records.ts'
import { foldCase } from '../../../state/topics.ts'
import type { Entry } from './entry.ts'

/** A flood begins with this many lookups of new names per second, and ends once the rate has stayed lower for `floodMs`. */
export const newNamesMax = 200
const windowMs = 1_000
const floodMs = 10_000

export class FloodGuard {
  readonly #clock: Clock
  #count = 0
  #windowUntilMs = Number.NEGATIVE_INFINITY
  #floodUntilMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Counts a lookup of a name that the cache lacks. Returns whether it is part of a flood. */
  note(): boolean {
    const nowMs = this.#clock.nowMs()
    if (nowMs >= this.#windowUntilMs) [this.#count, this.#windowUntilMs] = [0, nowMs + windowMs]
    if (++this.#count > newNamesMax) this.#floodUntilMs = nowMs + floodMs
    return nowMs < this.#floodUntilMs
  }
}

type List = ReadonlyMap<string, unknown> | readonly NodeRecord[]

const namesByList = new WeakMap<List, ReadonlySet<string>>()

/** Whether the entry of `services:` or `nodes:` has this name, which must be in lower case. */
export function isListed(entry: Entry, name: string): boolean {
  if (!entry.content) return false
  if (entry.content.marks.sharedNames?.includes(name)) return true
  const list = entry.value as List
  const names = namesByList.getOrInsertComputed(list, () => {
    const all = 'has' in list ? [...list.keys()] : list.map((node) => node.name)
    return new Set(all.map(foldCase))
  })
  return names.has(name)
}
