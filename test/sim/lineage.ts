/** Which states follow from which. A state is named by a hash of all commands that led to it. */
export class Lineage {
  readonly #parents = new Map<number, number>()

  next(state: number, change: number): number {
    const mixed = Math.imul(state ^ (state >>> 15), 0x9e3779b1) + change
    const next = Math.imul(mixed ^ (mixed >>> 13), 0x85ebca77) >>> 0
    this.#parents.set(next, state)
    return next
  }

  /** True if one of the states follows from the other. */
  areOneHistory(one: number, other: number): boolean {
    return this.#follows(one, other) || this.#follows(other, one)
  }

  #follows(later: number, earlier: number): boolean {
    let state: number | undefined = later
    for (let steps = this.#parents.size; steps > 0 && state !== undefined && state !== earlier; steps--) {
      state = this.#parents.get(state)
    }
    return state === earlier
  }
}
