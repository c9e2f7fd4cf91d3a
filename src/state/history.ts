/** Limits for each half. Together they cover a few minutes of a busy registry. */
const countMax = 4_096
const bytesMax = 8 * 1_048_576

/** The latest changes of one kind, in two halves. When the newer half is full, it replaces the older one. */
export class History<Change extends { readonly index: number }> {
  /** Lowers the limits, so that many namespaces together stay bounded. */
  share = 1
  #older: readonly Change[] = []
  #newer: Change[] = []
  /** Size of the newer half. */
  #bytes = 0
  /** Changes up to this index may be missing. */
  #forgotten = 0

  get forgotten(): number {
    return this.#forgotten
  }

  /**
   * Adds a change. Call this in the order of indexes. `bytes` is the
   * memory that the history keeps alive for it.
   */
  add(change: Change, bytes = 0): void {
    this.#newer.push(change)
    this.#bytes += bytes
    if (this.#newer.length >= countMax * this.share || this.#bytes >= bytesMax * this.share) this.#turn()
  }

  /** Discards everything. Changes up to this index are no longer available. */
  forget(index: number): void {
    this.#older = []
    this.#newer = []
    this.#bytes = 0
    this.#forgotten = index
  }

  /** Returns the changes after an index, oldest first, or undefined if some may be missing. */
  after(index: number, isWanted: (change: Change) => boolean): readonly Change[] | undefined {
    if (index < this.#forgotten) return undefined
    const found: Change[] = []
    for (const half of [this.#newer, this.#older]) {
      for (let at = half.length - 1; at >= 0; at--) {
        const change = half[at] as Change
        if (change.index <= index) return found.reverse()
        if (isWanted(change)) found.push(change)
      }
    }
    return found.reverse()
  }

  #turn(): void {
    this.#forgotten = this.#older.at(-1)?.index ?? this.#forgotten
    this.#older = this.#newer
    this.#newer = []
    this.#bytes = 0
  }
}
