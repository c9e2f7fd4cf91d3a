/**
 * Data from the agent that stays up to date: with blocking queries where the agent supports them, otherwise by polling.
 * A browser has six connections to an agent, shared by all its tabs, so a hidden tab closes its own.
 */
import { signal } from '@preact/signals'
import { setClock } from '../parts/clock.ts'
import { Pace } from '../parts/pace.ts'
import { ask } from '../parts/session.ts'
import { ownTurn } from '../parts/turn.ts'
import { codeOf, isFiltered, isForeign, parseBody, reasonOf } from './client.ts'
import { foreignStatus, lostAt } from './connection.ts'
import type { ApiRequest } from './request.ts'

const waitSeconds = 8
/** The polling interval that replaces blocking queries while another window holds the connections. */
const turnlessMs = 2_000
const retryMs = 500
const optionalRetryMs = 3_000
/** The agent counts as unreachable after this time. It may itself take 7 s to find a server. */
const requestTimeoutMs = 10_000
/** Extra time for responses from the leader, in case of an election. */
const electionMs = 10_000
/** Average time between two responses to the same request, so that long bursts of changes are rendered together. */
const restMs = 100

/** The state of a query. The object is replaced whenever the response changes. */
export interface Live<T> {
  /** Undefined before the first response, and while the resource does not exist (404). An error keeps the last value. */
  readonly value: T | undefined
  /** `value` comes from a response, possibly one that was cached for an earlier view. */
  readonly isLoaded: boolean
  /** `pending` until the agent responds to this view. `denied`: the user's token lacks permission. */
  readonly status: 'pending' | 'ok' | 'denied' | 'failed'
  /** The agent's message if the request was denied or failed; otherwise empty. */
  readonly error: string
  /** The last request got no response. */
  readonly isUnanswered: boolean
  /** The agent reported that it omitted records that the user may not see. */
  readonly isFiltered: boolean
  /** The list has as many rows as its `limit` allows, so there may be more. */
  readonly isCutShort: boolean
  /** The agent reported that it could not query all other agents. */
  readonly isIncomplete: boolean
  readonly headers?: Headers
  /** The status code of the last response that was an error. */
  readonly errorStatus?: number
}

export const pending: Live<never> = {
  value: undefined,
  isLoaded: false,
  status: 'pending',
  error: '',
  isUnanswered: false,
  isFiltered: false,
  isCutShort: false,
  isIncomplete: false,
}

export interface QueryOptions {
  /** Between two requests, if the response has no index or `isPolled` is set. By default one second. */
  readonly intervalMs?: number | undefined
  /** No blocking query, which would keep a connection. */
  readonly isPolled?: boolean
  /** The view works without the response, so a failure says nothing about the agent. */
  readonly isOptional?: boolean
}

/** Views show what these say, so a change in one of them is a new response. */
const shownHeaders = [
  'X-Consul-Results-Filtered-By-ACLs',
  'X-Proconsul-Incomplete',
  'X-Proconsul-History-From',
  'X-Proconsul-Servers-Missing',
  'X-Proconsul-Denials-Dropped',
  'X-Proconsul-Default-Intention-Policy',
]

let hiding = new AbortController()
document.addEventListener('visibilitychange', () => {
  if (document.hidden) hiding.abort()
  else hiding = new AbortController()
})

let frame: Promise<void> | undefined

/** Responses that arrive within one frame are rendered together. */
const nextFrame = (): Promise<void> =>
  (frame ??= new Promise((resume) => requestAnimationFrame(() => resume((frame = undefined)))))

export const isForLeader = (url: string): boolean => /[?&]consistent(?:&|$)/.test(url)

export class LiveQuery<T> {
  readonly state = signal<Live<T>>(pending)
  readonly #request: ApiRequest<T>
  readonly #options: QueryOptions
  readonly #pace = new Pace()
  #index = 0
  /** Status, headers and text of the last response. */
  #last = ''
  /** Expensive responses are requested less often. */
  #extraPauseMs = 0

  /** The request must have a query string. */
  constructor(request: ApiRequest<T>, options: QueryOptions) {
    this.#request = request
    this.#options = options
  }

  async follow(until: AbortSignal): Promise<void> {
    while (!until.aborted) {
      const pauseMs = document.hidden ? undefined : await this.#refresh(until)
      await new Promise((resume) =>
        pauseMs === undefined
          ? document.addEventListener('visibilitychange', resume, { once: true })
          : setTimeout(resume, pauseMs),
      )
    }
  }

  /** Resolves with the time until the next request. */
  async #refresh(until: AbortSignal): Promise<number> {
    const { intervalMs = 1_000, isPolled, isOptional } = this.#options
    const { url } = this.#request
    if (ownTurn().aborted) this.#index = 0
    const isBlocking = this.#index > 0
    const waitMs = isBlocking ? waitSeconds * 1_100 : isForLeader(url) ? electionMs : 0
    const ending = AbortSignal.any([until, hiding.signal, ...(isBlocking ? [ownTurn()] : [])])
    try {
      const response = await ask(isBlocking ? `${url}&index=${this.#index}&wait=${waitSeconds}s` : url, {
        signal: AbortSignal.any([ending, AbortSignal.timeout(requestTimeoutMs + waitMs)]),
      })
      if (!isOptional) requireAgent(response)
      const index = Number(response.headers.get('X-Consul-Index'))
      this.#index = isPolled || index < this.#index ? 0 : index
      const body = await response.text()
      await nextFrame()
      const startedAt = performance.now()
      this.#take(response, body)
      this.#extraPauseMs =
        10 * (performance.now() - startedAt) + Number(response.headers.get('X-Proconsul-Poll-Ms'))
      this.#setUnanswered(false)
      if (isOptional ? response.ok : this.state.value.status === 'ok') return this.#pause(intervalMs)
    } catch {
      // Indexes of one agent are not valid for another.
      this.#index = 0
      if (!ending.aborted) this.#setUnanswered(true)
    }
    return isOptional ? Math.max(intervalMs, optionalRetryMs) : retryMs
  }

  #setUnanswered(isUnanswered: boolean): void {
    if (this.state.value.isUnanswered !== isUnanswered)
      this.state.value = { ...this.state.value, isUnanswered }
    if (!this.#options.isOptional) lostAt.value = isUnanswered ? (lostAt.value ?? new Date()) : undefined
  }

  #pause(intervalMs: number): number {
    if (this.#index === 0) return intervalMs + this.#extraPauseMs
    if (ownTurn().aborted) return turnlessMs + this.#extraPauseMs
    return this.#pace.pause(performance.now(), restMs + this.#extraPauseMs)
  }

  #take(response: Response, body: string): void {
    const { ok, status, headers } = response
    const whole = `${status} ${shownHeaders.map((name) => headers.get(name))} ${body}`
    if (whole === this.#last) return
    const value = ok ? parseBody(this.#request, body) : undefined
    const outcome: Partial<Live<T>> =
      ok || status === 404
        ? {
            status: 'ok',
            error: '',
            value,
            isLoaded: true,
            isFiltered: isFiltered(response),
            isCutShort: fillsLimit(this.#request.url, value),
          }
        : {
            status: codeOf(response).startsWith('access.') ? 'denied' : 'failed',
            error: reasonOf(response, body),
            errorStatus: status,
          }
    this.#last = whole
    // An open view keeps its data, because a draft may need it. One that has just opened had it from the cache.
    const isRefusedAtOnce = outcome.status === 'denied' && this.state.value.status === 'pending'
    this.state.value = {
      ...(isRefusedAtOnce ? pending : this.state.value),
      ...outcome,
      headers,
      isIncomplete: headers.get('X-Proconsul-Incomplete') === 'true',
    }
  }
}

function fillsLimit(url: string, value: unknown): boolean {
  return Array.isArray(value) && value.length >= Number(/[?&]limit=(\d+)/.exec(url)?.[1] ?? Infinity)
}

function requireAgent(response: Response): void {
  foreignStatus.value = isForeign(response) ? response.status : 0
  if (foreignStatus.value > 0) throw new Error('the response is not from the agent')
  setClock(response)
}
