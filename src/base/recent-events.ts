import { BoundedMap } from './bounded-map.ts'

interface Limits {
  readonly countMax: number
  readonly keptMs: number
}

/** The last few events of one kind, such as refused requests, for the message of a condition. Pure. */
export class RecentEvents {
  readonly #keptMs: number
  readonly #events: BoundedMap<string, { readonly text: string; readonly atMs: number }>

  constructor({ countMax, keptMs }: Limits) {
    this.#keptMs = keptMs
    this.#events = new BoundedMap({ countMax })
  }

  /** Replaces an earlier event with the same key. */
  note(key: string, text: string, atMs: number): void {
    this.#events.set(key, { text, atMs })
  }

  /** Sorted, so that the message stays the same while the same events repeat. */
  texts(nowMs: number): readonly string[] {
    const recent = [...this.#events.values()].filter(({ atMs }) => nowMs - atMs < this.#keptMs)
    return recent.map(({ text }) => text).toSorted()
  }
}
