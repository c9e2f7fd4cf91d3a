/** The events of the cluster, or of one service or node, from the history that the servers keep. */
import { optional } from '../parts/live.js'
import { eventsOf } from './events.js'

/**
 * @import { Election, HealthChange, KeyEdit, TrafficChange } from '../answers.d.ts'
 * @import { Live, Page } from '../parts/live.js'
 */

export class Feed {
  /** @type {Live<HealthChange[]>} */
  #health
  /** @type {Live<TrafficChange[]>} */
  #traffic
  /** @type {Live<KeyEdit[]> | undefined} */
  #keys
  /** @type {Live<Election[]> | undefined} */
  #leaders
  #limit
  /** @type {{ from: readonly unknown[], merged: ReturnType<typeof eventsOf> } | undefined} */
  #last

  /**
   * @param {Page} page
   * @param {{ limit: number, only?: { service: string } | { node: string } }} selection with `only`, just health and traffic
   */
  constructor(page, { limit, only }) {
    const everyMs = 2_000
    const query = new URLSearchParams({ ...only, limit: String(limit) })
    this.#limit = limit
    this.#health = optional(`/v1/health/history?${query}&states`, page, everyMs)
    this.#traffic = optional(`/v1/health/traffic-changes?${query}`, page, everyMs)
    if (only) return
    this.#keys = optional(`/v1/internal/ui/key-changes?${query}`, page, everyMs)
    this.#leaders = optional('/v1/internal/ui/leaders', page, everyMs)
  }

  get sources() {
    return [this.#health, this.#traffic, this.#keys, this.#leaders].filter((source) => source !== undefined)
  }

  /** All requests have succeeded or been rejected. */
  get known() {
    return this.sources.every(({ known, refusal }) => known || refusal !== '')
  }

  /** False with servers of release 0.3.0, and if the history is turned off. */
  get hasHealth() {
    return this.#health.value !== undefined
  }

  get leaders() {
    return this.#leaders?.value ?? []
  }

  /** Returns the same object until a response changes. */
  get value() {
    const sources = {
      health: this.#health.value,
      traffic: this.#traffic.value,
      keys: this.#keys?.value,
      leaders: this.#leaders?.value,
    }
    const from = Object.values(sources)
    if (!this.#last?.from.every((rows, place) => rows === from[place]))
      this.#last = { from, merged: eventsOf(sources, this.#limit) }
    return this.#last.merged
  }
}
