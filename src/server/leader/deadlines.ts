interface Lifetime<Item> {
  keyOf(item: Item): string
  /** The item's lifetime from when it was first seen or last renewed; `Infinity` if it does not expire. */
  msOf(item: Item): number
}

/** Expiry times of items with a time to live. */
export class Deadlines<Item> {
  readonly #lifetime: Lifetime<Item>
  #items: readonly Item[] = []
  #ends = new Map<string, number>()

  constructor(lifetime: Lifetime<Item>) {
    this.#lifetime = lifetime
  }

  /** Sets the current items. New ones start their time to live, missing ones are removed. */
  follow(items: readonly Item[], nowMs: number): void {
    if (items === this.#items) return
    this.#items = items
    const { keyOf, msOf } = this.#lifetime
    const known = this.#ends
    this.#ends = new Map(
      items.map((item) => [keyOf(item), known.get(keyOf(item)) ?? nowMs + msOf(item)] as const),
    )
  }

  /** Restarts the time to live. False if it has already expired. */
  renew(item: Item, nowMs: number): boolean {
    const key = this.#lifetime.keyOf(item)
    if ((this.#ends.get(key) ?? Infinity) <= nowMs) return false
    this.#ends.set(key, nowMs + this.#lifetime.msOf(item))
    return true
  }

  due(nowMs: number): readonly Item[] {
    return this.#items.filter((item) => (this.#ends.get(this.#lifetime.keyOf(item)) ?? Infinity) <= nowMs)
  }

  /** `Infinity` if nothing expires. */
  get next(): number {
    let next = Infinity
    for (const end of this.#ends.values()) if (end < next) next = end
    return next
  }
}
