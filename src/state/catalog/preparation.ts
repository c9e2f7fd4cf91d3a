import type { Query } from '../reader.ts'

/** Adds steps to a query. They are not needed while its last answer is still valid. */
export function inSteps<T>(query: Query<T>, steps: () => Iterable<unknown> | undefined): Query<T> {
  return { ...query, prepare: () => (query.isReady?.() ? undefined : steps()) }
}

/** Builds the items of a long list incrementally before it is read. The items cache the results themselves. */
export class Preparation<Item> {
  readonly #atOnce: number
  readonly #create: (item: Item) => unknown
  /** Set while a caller is running the steps. */
  #items: readonly Item[] | undefined
  #next = 0
  #isDone = false

  /** `atOnce` is the number of items that can be built in under a millisecond. */
  constructor(atOnce: number, create: (item: Item) => unknown) {
    this.#atOnce = atOnce
    this.#create = create
  }

  /** Undefined for short lists, and after all steps were taken once: few items change at a time. */
  steps(size: number, items: () => readonly Item[]): Iterable<unknown> | undefined {
    return this.#isDone || size <= this.#atOnce ? undefined : this.#take(items)
  }

  /** After a restore, thousands of clients may wait for the same list. They share the work. */
  *#take(items: () => readonly Item[]): Generator<unknown> {
    while (!this.#isDone) {
      this.#items ??= items()
      yield
      this.#createSome()
    }
  }

  #createSome(): void {
    const items = this.#items
    // Another caller has finished the last step.
    if (!items) return
    const end = this.#next + this.#atOnce
    for (const item of items.slice(this.#next, end)) this.#create(item)
    this.#next = end
    if (end < items.length) return
    this.#isDone = true
    this.#items = undefined
  }
}
