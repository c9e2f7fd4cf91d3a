/**
 * How many instances each imported service has lost lately. A rolling deployment stops an instance in one message, and
 * starts its successor in a later one. At a full quota, that successor would count as growth and stay out, so each
 * deployment would shrink the service. Pure.
 */
import { listedNamesMax } from '../protocol/messages.ts'

/** As long as the catalog remembers a local service for its deployments. */
const keptMs = 15 * 60_000

export class Vacancies {
  /** The most rows that each service had before a removal, with the oldest removal first. */
  readonly #peaks = new Map<string, { readonly rows: number; readonly untilMs: number }>()

  /** `rows` is how many the service has before the removal. */
  noteRemoval(service: string, rows: number, nowMs: number): void {
    const peak = { rows: rows + this.count(service, rows, nowMs), untilMs: nowMs + keptMs }
    this.#peaks.delete(service)
    this.#peaks.set(service, peak)
    for (const [oldest, { untilMs }] of this.#peaks) {
      if (untilMs > nowMs && this.#peaks.size <= listedNamesMax) break
      this.#peaks.delete(oldest)
    }
  }

  /** How many successors a service with so many rows still lacks. */
  count(service: string, rows: number, nowMs: number): number {
    const peak = this.#peaks.get(service)
    return peak && peak.untilMs > nowMs ? Math.max(0, peak.rows - rows) : 0
  }
}
