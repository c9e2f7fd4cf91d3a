import type { Clock } from '../../../../base/clock.ts'

/** By then every stream has reached the write or has ended. In a rebuilt cluster, it would never get there. */
const retentionMs = 60_000

/** The latest write that went through this agent. A client that reads next must not miss it. */
export class OwnWrites {
  readonly #clock: Clock
  #position = 0
  #untilMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock) {
    this.#clock = clock
  }

  note(position: number): void {
    if (this.areIn(position)) [this.#position, this.#untilMs] = [position, this.#clock.nowMs() + retentionMs]
  }

  /** When the latest write succeeded. */
  get writtenAtMs(): number {
    return this.#untilMs - retentionMs
  }

  /** Whether the log up to this position includes those writes. */
  areIn(position: number): boolean {
    return position >= this.#position || this.#clock.nowMs() >= this.#untilMs
  }
}
