import btree from 'sorted-btree'
import { compareText } from '../../base/order.ts'

interface Deadline {
  readonly key: string
  readonly endMs: number
}

const soonestFirst = (a: Deadline, b: Deadline): number => a.endMs - b.endMs || compareText(a.key, b.key)

/** A priority queue of keys, by the time at which each is due. */
export class Deadlines {
  readonly #byKey = new Map<string, Deadline>()
  readonly #queue = new btree.default<Deadline, undefined>(undefined, soonestFirst)

  get size(): number {
    return this.#byKey.size
  }

  /** `Infinity` if there is none. */
  get next(): number {
    return this.#queue.minKey()?.endMs ?? Infinity
  }

  keys(): Iterable<string> {
    return this.#byKey.keys()
  }

  /** `Infinity` if the key has no deadline. */
  get(key: string): number {
    return this.#byKey.get(key)?.endMs ?? Infinity
  }

  /** `Infinity` removes the key. */
  set(key: string, endMs: number): void {
    const old = this.#byKey.get(key)
    if (old) this.#queue.delete(old)
    if (endMs === Infinity) return void this.#byKey.delete(key)
    const deadline = { key, endMs }
    this.#byKey.set(key, deadline)
    this.#queue.set(deadline, undefined)
  }

  /** The longest overdue first. They stay in the queue. */
  due(nowMs: number, countMax: number): readonly string[] {
    const keys: string[] = []
    for (const { key, endMs } of this.#queue.keys()) {
      if (endMs > nowMs || keys.length === countMax) break
      keys.push(key)
    }
    return keys
  }
}
