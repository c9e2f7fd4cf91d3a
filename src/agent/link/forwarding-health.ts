/**
 * Raises a condition when forwarded writes keep ending without a reply. Raft has its own connections, and
 * does not notice that.
 */
import type { Clock } from '../../base/clock.ts'
import type { Condition } from '../../domain/condition.ts'

/** A caller that gives up sooner reveals nothing about the path to the leader. */
const patienceMs = 1_000
/** The writes of one broken connection fail together, and count once. */
const incidentMs = 10_000
const incidentsMin = 3
/**
 * Successes prove nothing: if large packets are lost, small writes pass until the next large one stalls the
 * connection.
 */
const recoveryMs = 30_000

export class ForwardingHealth {
  readonly #clock: Pick<Clock, 'nowMs'>
  #incidents = 0
  #incidentAtMs = -Infinity
  #failedAtMs = -Infinity
  #server = ''

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock
  }

  /** A write that was sent to this server has ended without its reply. */
  noteFailure(server: string, beganAtMs: number): void {
    const nowMs = this.#clock.nowMs()
    if (nowMs - beganAtMs < patienceMs) return
    if (nowMs > this.#failedAtMs + recoveryMs) this.reset()
    this.#failedAtMs = nowMs
    this.#server = server
    if (nowMs < this.#incidentAtMs + incidentMs) return
    this.#incidentAtMs = nowMs
    this.#incidents++
  }

  /** The lack of a leader explains the failures so far, and has its own condition. */
  reset(): void {
    this.#incidents = 0
  }

  conditions(): readonly Condition[] {
    if (this.#incidents < incidentsMin || this.#clock.nowMs() > this.#failedAtMs + recoveryMs) return []
    const message = `writes that this agent forwards keep ending without a reply, last at server ${this.#server}`
    return [{ code: 'forwarding-fails', message }]
  }
}
