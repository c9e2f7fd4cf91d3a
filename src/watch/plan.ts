/**
 * Compares the responses to repeated queries and returns the changes.
 * Pure: the caller sends the queries and waits.
 */
import { ReplyError } from '../base/reply-error.ts'
import type { Subject } from '../config/watches.ts'
import { payloadOf } from './subject.ts'

export interface WatchAnswer {
  readonly status: number
  /** `X-Consul-Index`, or undefined if missing. */
  readonly index: string | undefined
  readonly body: string
}

export interface WatchUpdate {
  /** Index of the response, passed to handlers as `CONSUL_INDEX`. */
  readonly index: string
  /** JSON. */
  readonly payload: string
}

const retryMs = 5_000
const retryMsMax = 180_000
/** A handler must not lag for minutes after a server outage. */
const outageRetryMsMax = 10_000

/** Returns the delay after this many failures in a row. */
export function retryMsOf(failures: number, error: Error): number {
  const isOutage = error instanceof ReplyError && error.status >= 500
  return Math.min(retryMs * failures ** 2, isOutage ? outageRetryMsMax : retryMsMax)
}

interface EventJson {
  readonly ID: string
}

export class WatchPlan {
  readonly #subject: Subject
  #payload: string | undefined
  /** The last event that was reported. */
  #lastEvent: string | undefined

  constructor(subject: Subject) {
    this.#subject = subject
  }

  /** Returns undefined if nothing changed. Throws if the response is an error. */
  take({ status, index: given, body }: WatchAnswer): WatchUpdate | undefined {
    const subject = this.#subject
    // The services of an agent have a hash instead.
    const index = subject.type === 'agent_service' ? '0' : given
    const isAbsent = status === 404 && (subject.type === 'key' || subject.type === 'keyprefix')
    if (status !== 200 && !isAbsent) {
      const text = `Unexpected response code: ${status}${body && ` (${body.trim()})`}`
      throw new ReplyError({ status, headers: {}, body: Buffer.from(body) }, text)
    }
    if (index === undefined) throw new Error('the response has no X-Consul-Index')
    const payload = payloadOf(subject, isAbsent ? '' : body)
    if (subject.type === 'event') return this.#takeEvents(index, payload)
    if (payload === this.#payload) return undefined
    this.#payload = payload
    return { index, payload }
  }

  /** Every response contains all events that the agent has retained. */
  #takeEvents(index: string, payload: string): WatchUpdate | undefined {
    const events = JSON.parse(payload) as readonly EventJson[]
    const unseen = events.slice(events.findIndex(({ ID }) => ID === this.#lastEvent) + 1)
    const isFirst = this.#payload === undefined
    this.#payload = payload
    this.#lastEvent = events.at(-1)?.ID
    return isFirst || unseen.length > 0 ? { index, payload: JSON.stringify(unseen) } : undefined
  }
}
