import { forEachChange, OrderedMap } from '../../state/index.ts'
import { Deadlines } from './deadlines.ts'

/** A timer for each record of a table. Its cost follows the records that change, not the size of the table. */
export class RecordTimers<Item> {
  readonly #msOf: (item: Item) => number
  readonly #deadlines = new Deadlines()
  #items = new OrderedMap<Item>()

  /** `msOf` is a record's lifetime from when it was first seen or last renewed; `Infinity` if it does not expire. */
  constructor({ msOf }: { readonly msOf: (item: Item) => number }) {
    this.#msOf = msOf
  }

  /** The number of records that expire. */
  get size(): number {
    return this.#deadlines.size
  }

  /** `Infinity` if nothing expires. */
  get next(): number {
    return this.#deadlines.next
  }

  /** Starts the timers of new and replaced records, and removes those of missing ones. `items` must never change. */
  follow(items: OrderedMap<Item>, nowMs: number): void {
    forEachChange(this.#items, items, (key, item) =>
      this.#deadlines.set(key, item === undefined ? Infinity : nowMs + this.#msOf(item)),
    )
    this.#items = items
  }

  /** Restarts a timer. Undefined if the record is missing or has already expired. */
  renew(key: string, nowMs: number): Item | undefined {
    const item = this.#items.get(key)
    if (item === undefined || this.#deadlines.get(key) <= nowMs) return undefined
    this.#deadlines.set(key, nowMs + this.#msOf(item))
    return item
  }

  due(nowMs: number, countMax: number): readonly Item[] {
    return this.#deadlines.due(nowMs, countMax).map((key) => this.#items.get(key) as Item)
  }
}
