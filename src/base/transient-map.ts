/**
 * A long-lived map of short-lived values, such as the requests in progress.
 *
 * A `Map` or `Set` replaces its hash table after some insertions and deletions, and V8 does not clear the old
 * one. That table keeps its entries alive until the next full collection, so finished requests are promoted
 * to the old generation with everything that they refer to. Here, an old table keeps only empty slots. Keys
 * are primitives for the same reason.
 */
export class TransientMap<Key extends number | string, Value> {
  readonly #slots = new Map<Key, { value: Value | undefined }>()

  get size(): number {
    return this.#slots.size
  }

  has(key: Key): boolean {
    return this.#slots.has(key)
  }

  get(key: Key): Value | undefined {
    return this.#slots.get(key)?.value
  }

  set(key: Key, value: Value): void {
    const slot = this.#slots.get(key)
    if (slot) slot.value = value
    else this.#slots.set(key, { value })
  }

  delete(key: Key): void {
    const slot = this.#slots.get(key)
    if (slot) slot.value = undefined
    this.#slots.delete(key)
  }

  keys(): Iterable<Key> {
    return this.#slots.keys()
  }

  *[Symbol.iterator](): Iterator<[Key, Value]> {
    for (const [key, { value }] of this.#slots) yield [key, value as Value]
  }
}

/** The same for values without a key, oldest first. */
export class TransientList<Value> {
  readonly #values = new TransientMap<number, Value>()
  #lastKey = 0

  get size(): number {
    return this.#values.size
  }

  /** The returned function removes the value. */
  add(value: Value): () => void {
    const key = ++this.#lastKey
    this.#values.set(key, value)
    return () => this.#values.delete(key)
  }

  *[Symbol.iterator](): Iterator<Value> {
    for (const [, value] of this.#values) yield value
  }
}
