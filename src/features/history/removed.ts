import { keyOf, timelineBytes, type Observation } from './continuation.ts'
import type { Timeline } from './records.ts'

const removedBytesMax = 1_048_576

/** The timelines of nodes, instances and services that have left the catalog. Over the limit, the oldest are evicted. */
export class Removed {
  bytes = 0
  /** Oldest first. */
  readonly #byKey = new Map<string, Timeline>()
  readonly #bytesMax: number

  constructor(bytesMax = removedBytesMax) {
    this.#bytesMax = bytesMax
  }

  all(): Timeline[] {
    return [...this.#byKey.values()]
  }

  add(timeline: Timeline): void {
    this.#byKey.set(keyOf(timeline), timeline)
    this.bytes += timelineBytes(timeline)
    if (this.bytes <= this.#bytesMax) return
    for (const oldest of this.#byKey.values()) {
      if (this.bytes <= this.#bytesMax * 0.75) return
      this.take(oldest)
    }
  }

  get(subject: Observation): Timeline | undefined {
    return this.#byKey.size === 0 ? undefined : this.#byKey.get(keyOf(subject))
  }

  take(subject: Observation): Timeline | undefined {
    const found = this.get(subject)
    if (found && this.#byKey.delete(keyOf(found))) this.bytes -= timelineBytes(found)
    return found
  }

  clear(): void {
    this.#byKey.clear()
    this.bytes = 0
  }
}
