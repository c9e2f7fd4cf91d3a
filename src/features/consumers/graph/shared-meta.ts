/** The metadata that describes a service as a whole, such as its team, as opposed to that of single instances. */

const keysMax = 64
/** A longer value is not the name of a group. */
const valueLengthMax = 64
const valuesMax = 16

export class SharedMeta {
  readonly #byKey = new Map<string, { total: number; readonly counts: Map<string, number> }>()

  add(meta: Readonly<Record<string, string>>): void {
    for (const [key, value] of Object.entries(meta)) {
      if (value === '' || value.length > valueLengthMax) continue
      if (!this.#byKey.has(key) && this.#byKey.size < keysMax)
        this.#byKey.set(key, { total: 0, counts: new Map() })
      const tally = this.#byKey.get(key)
      if (!tally) continue
      tally.total++
      const count = tally.counts.get(value) ?? 0
      if (count > 0 || tally.counts.size < valuesMax) tally.counts.set(value, count + 1)
    }
  }

  /** For each key, the value of more than half of the instances that have the key. */
  get json(): Readonly<Record<string, string>> | undefined {
    const shared = [...this.#byKey].flatMap(([key, { total, counts }]) =>
      [...counts].filter(([, count]) => 2 * count > total).map(([value]) => [key, value] as const),
    )
    return shared.length > 0 ? Object.fromEntries(shared) : undefined
  }
}
