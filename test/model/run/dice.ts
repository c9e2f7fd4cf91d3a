import { seededRandom, shuffle, type Random } from '../../../src/base/random.ts'

/** Seeded choices. */
export class Dice {
  readonly #random: Random

  constructor(seed: number) {
    this.#random = seededRandom(seed)
  }

  chance(share: number): boolean {
    return this.#random.next() < share
  }

  pick<const T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)] as T
  }

  /** Up to `count` different ones. */
  some<T>(choices: readonly T[], count: number): T[] {
    return shuffle([...choices], this.#random).slice(0, count)
  }
}
