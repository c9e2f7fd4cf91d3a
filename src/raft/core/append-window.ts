import type { CoreSettings } from './types.ts'

interface Heartbeat {
  readonly round: number
  readonly sentAtMs: number
  /** Size of the appends that were unanswered when it was sent. */
  readonly bytes: number
}

/**
 * Limits how many bytes of appends are in flight to a peer. Heartbeats share the connection with appends, and queue behind them here or
 * in a router. The limit is what the connection carries in half an election timeout, as measured with heartbeats.
 */
export class AppendWindow {
  readonly #delayMsMax: number
  readonly #bytesMin: number
  #bytesMax: number
  /** The heartbeat being timed, until it is answered. */
  #heartbeat: Heartbeat | undefined

  constructor({ electionMinMs, appendBytesMax }: CoreSettings) {
    this.#delayMsMax = electionMinMs / 2
    this.#bytesMin = appendBytesMax / 16
    this.#bytesMax = appendBytesMax / 4
  }

  /** Size of the appends that may be in flight at the same time. */
  get bytesMax(): number {
    return this.#bytesMax
  }

  heartbeatSent(heartbeat: Heartbeat): void {
    this.#heartbeat ??= heartbeat
  }

  heartbeatAnswered(round: number, nowMs: number): void {
    const heartbeat = this.#heartbeat
    if (heartbeat === undefined || round < heartbeat.round) return
    this.#heartbeat = undefined
    const tookMs = Math.max(1, nowMs - heartbeat.sentAtMs)
    const bytes = (heartbeat.bytes * this.#delayMsMax) / tookMs
    const [fewer, more] = [this.#bytesMax / 4, this.#bytesMax * 2]
    if (tookMs > this.#delayMsMax) {
      // A single late reply may only mean that a process was paused, so shrink to no less than a quarter.
      if (heartbeat.bytes > 0) this.#bytesMax = Math.max(bytes, fewer, this.#bytesMin)
    } else if (heartbeat.bytes > this.#bytesMax / 2) {
      // An idle connection reveals nothing about its capacity.
      this.#bytesMax = Math.max(this.#bytesMax, Math.min(bytes, more))
    }
  }

  /** The connection broke, so the heartbeat will not be answered. */
  connectionLost(): void {
    this.#heartbeat = undefined
  }
}
