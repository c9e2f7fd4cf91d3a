/** Mesh queries. They poll, because the views that use them have no connection left for a blocking query. */
import { optional } from '../parts/live.js'
import { queryName } from './decision.js'

/**
 * @import { Intention } from '../answers.d.ts'
 * @import { Live, Page } from '../parts/live.js'
 * @import { Verdict } from './decision.js'
 */

export const root = '/v1/connect/intentions'

/** After a rejection, the last response may be stale. @template T @param {Live<T> | undefined} live */
export const current = (live) => (live?.refusal === '' ? live.value : undefined)

/** The intentions that apply to a service, and the default. */
export class Matches {
  /** @type {Live<Record<string, Intention[] | null>>} */
  live

  /** @param {Page} page @param {'source' | 'destination'} by @param {string} name */
  constructor(page, by, name, everyMs = 2_000) {
    this.live = optional(`${root}/match?${new URLSearchParams({ by, name: queryName(name) })}`, page, everyMs)
  }

  /** Undefined while they are unknown. */
  get intentions() {
    const answer = this.live.headers && current(this.live)
    return answer && (Object.values(answer)[0] ?? [])
  }

  /** Older servers do not report the default policy. @returns {Verdict} */
  get policy() {
    const policy = this.live.headers?.get('X-Proconsul-Default-Intention-Policy')
    return policy === 'allow' || policy === 'deny' ? policy : 'unknown'
  }
}
