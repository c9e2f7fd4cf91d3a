import type { Undo } from '../world.ts'

/** The faults of one kind that are in effect, each with an amount. Undoing one twice does nothing. */
export class Fault {
  readonly #active = new Set<{ readonly amount: number }>()

  get isActive(): boolean {
    return this.#active.size > 0
  }

  get total(): number {
    let total = 0
    if (this.isActive) for (const { amount } of this.#active) total += amount
    return total
  }

  begin(onLastEnded?: () => void): Undo {
    return this.add(1, onLastEnded)
  }

  add(amount: number, onLastEnded?: () => void): Undo {
    const entry = { amount }
    this.#active.add(entry)
    return () => {
      if (this.#active.delete(entry) && !this.isActive) onLastEnded?.()
    }
  }
}
