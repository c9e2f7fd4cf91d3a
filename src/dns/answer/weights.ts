import { shuffle, type Random } from '../../base/random.ts'

/** Draws items in proportion to their weights. A draw takes logarithmic time, because the sums form a Fenwick tree. */
export class Weights<T> {
  readonly #items: readonly T[]
  readonly #weights: readonly number[]
  readonly #total: number
  /** The items with weight 0, which come after all others. */
  readonly #last: T[]
  /** Entry `at` is the sum of the `at & -at` weights that end with item `at - 1`. */
  readonly #sums: Float64Array
  /** The sums without the items that were drawn for this message. */
  readonly #left: Float64Array

  /** Weights are whole numbers, and at least one is above 0. */
  constructor(items: readonly T[], weights: readonly number[]) {
    this.#items = [...items]
    this.#weights = weights
    this.#last = items.filter((_, index) => weights[index] === 0)
    this.#total = weights.reduce((sum, weight) => sum + weight, 0)
    this.#sums = new Float64Array(items.length + 1)
    this.#left = new Float64Array(items.length + 1)
    for (const [index, weight] of weights.entries()) add(this.#sums, index, weight)
  }

  drawOne(random: Random): T {
    return this.#items[find(this.#sums, random.below(this.#total))] as T
  }

  /** Returns `count` different items. Each is drawn from those that are left. */
  draw(count: number, random: Random): T[] {
    const drawn: T[] = []
    const left = this.#left
    left.set(this.#sums)
    let total = this.#total
    while (drawn.length < count && total > 0) {
      const index = find(left, random.below(total))
      const weight = this.#weights[index] as number
      drawn.push(this.#items[index] as T)
      add(left, index, -weight)
      total -= weight
    }
    return drawn.length < count ? [...drawn, ...shuffle(this.#last, random)].slice(0, count) : drawn
  }
}

/** Returns undefined if all weights are equal, because a plain shuffle is faster. */
export function weightsOf<T>(items: readonly T[], weights: readonly number[]): Weights<T> | undefined {
  return weights.every((weight) => weight === weights[0]) ? undefined : new Weights(items, weights)
}

function add(sums: Float64Array, index: number, weight: number): void {
  for (let at = index + 1; at < sums.length; at += at & -at) sums[at] = (sums[at] as number) + weight
}

/** Returns the index of the item that covers `point`, if all weights are laid end to end. */
function find(sums: Float64Array, point: number): number {
  let index = 0
  let rest = point
  for (let step = 1 << (31 - Math.clz32(sums.length)); step > 0; step >>= 1) {
    const next = index + step
    if (next >= sums.length || (sums[next] as number) > rest) continue
    index = next
    rest -= sums[next] as number
  }
  return index
}
