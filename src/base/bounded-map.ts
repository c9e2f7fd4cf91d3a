/** A map that evicts the least recently set entries when it exceeds its entry or memory limit. */
export class BoundedMap<Key, Value> extends Map<Key, Value> {
  bytes = 0
  readonly #bounds: Bounds<Key, Value>

  constructor(bounds: Bounds<Key, Value>) {
    super()
    this.#bounds = bounds
  }

  override set(key: Key, value: Value): this {
    const { countMax = Infinity, memory } = this.#bounds
    this.delete(key)
    super.set(key, value)
    this.bytes += memory?.bytesOf(key, value) ?? 0
    for (const oldest of this.keys()) {
      if (this.size <= countMax && this.bytes <= (memory?.bytesMax() ?? 0)) break
      this.delete(oldest)
      this.#bounds.onEvict?.(oldest)
    }
    return this
  }

  /** The inherited method would insert without calling `set`, and so ignore the limits. */
  override getOrInsertComputed(key: Key, compute: (key: Key) => Value): Value {
    if (this.has(key)) return this.get(key) as Value
    const value = compute(key)
    this.set(key, value)
    return value
  }

  override getOrInsert(key: Key, value: Value): Value {
    return this.getOrInsertComputed(key, () => value)
  }

  override delete(key: Key): boolean {
    if (this.has(key)) this.bytes -= this.#bounds.memory?.bytesOf(key, this.get(key) as Value) ?? 0
    return super.delete(key)
  }

  override clear(): void {
    this.bytes = 0
    super.clear()
  }
}

export interface Bounds<Key, Value> {
  readonly countMax?: number
  /** Runs after an entry was dropped to make room. */
  onEvict?(key: Key): void
  /** `bytesOf` must always return the same size for an entry. */
  readonly memory?: { bytesOf(key: Key, value: Value): number; bytesMax(): number }
}
