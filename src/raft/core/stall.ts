import type { LogIndex } from './types.ts'

/** Measures how long an index has not advanced although it is behind its target. */
export class Stall {
  #index: LogIndex = 0
  #sinceMs: number | undefined
  #lastedMs = 0

  get lastedMs(): number {
    return this.#lastedMs
  }

  update(index: LogIndex, goal: LogIndex, awakeMs: number): void {
    if (index >= goal || index > this.#index) this.#sinceMs = undefined
    if (index < goal) this.#sinceMs ??= awakeMs
    this.#index = index
    this.#lastedMs = awakeMs - (this.#sinceMs ?? awakeMs)
  }
}
