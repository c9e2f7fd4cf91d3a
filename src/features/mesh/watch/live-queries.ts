/** Keeps the answers of queries up to date while somebody reads them. Equal queries are sent, parsed and held once. */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { createFollow, exponentialBackoff, systemTimers, type Follow } from '../../../follow/follow.ts'
import { isBehind, type ApiHandler, type ApiReply } from '../../../ports/request.ts'
import { keepUnchanged } from './unchanged.ts'

export interface Query<T> {
  /** For messages, such as `the certificate of "web"`. */
  readonly subject: string
  /** Path and query. */
  readonly target: string
  /** Tells apart queries with one target that are sent or decoded differently. */
  readonly variant?: string
  /** Each watch reads its first answer itself, so that a token that was just revoked gets nothing. */
  readonly checksToken?: boolean
  /** It may answer `ACL not found` although the token exists: another datacenter may lag, and a prepared query has its own. */
  readonly mayMissToken?: boolean
  /** Status 404 is an answer, and not a failure. */
  readonly mayBeAbsent?: boolean
  /** For endpoints that do not block like the others. */
  readonly adapt?: (handler: ApiHandler) => ApiHandler
  /** `ask` sends a further request with the same token. */
  decode(reply: ApiReply, ask: ApiHandler): T | Promise<T>
}

export type Answer<T> =
  /** The last good value, also while the query fails. */
  | { readonly is: 'known'; readonly value: T }
  | { readonly is: 'pending' }
  /** `late`: there was no answer in time. The query goes on in all three cases. */
  | { readonly is: 'late' | 'denied' | 'absent'; readonly problem: string }

export interface LiveQuery<T = unknown> {
  answer: Answer<T>
  /** Called after each change of `answer`. */
  readonly readers: Set<() => void>
  readonly cancellation: Cancellation
}

export interface WatchParts {
  /** It must also answer `/v1/agent/`. */
  readonly handler: ApiHandler
  readonly log: Logger
  /** The timers of the system by default. */
  readonly clock?: Pick<Clock, 'after'>
  /** For the names in the certificates of ingress gateways. `consul` by default. */
  readonly dnsDomains?: readonly string[]
  /** The address that the agent advertises. Exposed checks may come from there. */
  readonly agentAddress?: string
}

/** How long a proxy waits for an upstream before it goes on without it. */
export const patienceMs = 5_000
/** Also the longest time until a revoked token is noticed. */
const waitMs = 60_000
const backoff = exponentialBackoff({ min: 100, max: 3_000 })
const absentDelayMsMax = 500

class StatusError extends Error {
  readonly status: number

  constructor({ status, body }: ApiReply) {
    super(body.toString().trim() || `status ${status}`)
    this.status = status
  }
}

const statusOf = (error: Error): number => (error instanceof StatusError ? error.status : 0)

export class LiveQueries {
  readonly #handler: ApiHandler
  readonly #log: Logger
  readonly #clock: Pick<Clock, 'after'>
  readonly #follow: Follow
  readonly #shared = new Map<string, LiveQuery>()
  /** The queries that fail now, by their error. An outage is logged once, and not for each query. */
  readonly #failing = new Map<string, Set<LiveQuery>>()

  constructor({ handler, log, clock = systemTimers }: WatchParts) {
    this.#handler = handler
    this.#log = log
    this.#clock = clock
    this.#follow = createFollow({ handler, clock })
  }

  join(query: Query<unknown>, token: string | undefined, reader: () => void): LiveQuery {
    const key = JSON.stringify([token, query.target, query.variant])
    let live = query.checksToken ? undefined : this.#shared.get(key)
    if (!live) {
      live = { answer: { is: 'pending' }, readers: new Set(), cancellation: new Cancellation() }
      if (!query.checksToken) {
        this.#shared.set(key, live)
        live.cancellation.onCancel(() => this.#shared.delete(key))
      }
      void this.#run(query, token, live)
    }
    live.readers.add(reader)
    return live
  }

  leave(live: LiveQuery, reader: () => void): void {
    live.readers.delete(reader)
    if (live.readers.size === 0) live.cancellation.cancel()
  }

  async #run(query: Query<unknown>, token: string | undefined, live: LiveQuery): Promise<void> {
    const { cancellation } = live
    const problemOf = (reason: string): string => `cannot read ${query.subject}: ${reason}`
    let lastError = 'no answer'
    let index = 0
    const stopTimer = this.#clock.after(patienceMs, () => {
      if (live.answer.is !== 'pending') return
      this.#noteFailure(live, query, lastError)
      publish(live, { is: 'late', problem: problemOf(lastError) })
    })
    cancellation.onCancel(stopTimer)
    const onFailure = (error: Error): void => {
      lastError = error.message
      const is = ({ 403: 'denied', 404: 'absent' } as const)[statusOf(error)]
      if (is === 'absent' && live.answer.is === 'pending') {
        this.#log.warn('waiting for something that does not exist yet', { subject: query.subject })
      }
      if (is && live.answer.is !== is) publish(live, { is, problem: problemOf(lastError) })
      if (!is) this.#noteFailure(live, query, lastError)
    }
    const delayMs = (failures: number, error: Error): number =>
      Math.min(backoff(failures), statusOf(error) === 404 ? absentDelayMsMax : Infinity)
    const headers = token === undefined ? {} : { 'x-consul-token': token }
    const ask: ApiHandler = (request) => this.#handler({ ...request, headers })
    const decode = async (reply: ApiReply): Promise<unknown> => {
      if (reply.status !== 200 && !(reply.status === 404 && query.mayBeAbsent)) throw new StatusError(reply)
      // A server that is cut off must not bring back an intention or a root.
      if (live.answer.is === 'known' && isBehind(reply, index)) return live.answer.value
      index = Number(reply.headers['X-Consul-Index'])
      return query.decode(reply, ask)
    }
    const follow = query.adapt
      ? createFollow({ handler: query.adapt(this.#handler), clock: this.#clock })
      : this.#follow
    const request = {
      target: () => query.target,
      headers,
      waitMs,
      retry: { delayMs, onFailure },
      cancellation,
    }
    for await (const next of follow(request, decode)) {
      stopTimer()
      if (this.#forgetFailure(live)) this.#log.info('the data of the mesh can be read again')
      const { answer } = live
      const value = answer.is === 'known' ? keepUnchanged(answer.value, next) : next
      if (answer.is !== 'known' || value !== answer.value) publish(live, { is: 'known', value })
    }
    this.#forgetFailure(live)
  }

  #noteFailure(live: LiveQuery, { subject }: Query<unknown>, error: string): void {
    if (this.#failing.get(error)?.has(live)) return
    this.#forgetFailure(live)
    const others = this.#failing.get(error)
    this.#failing.set(error, (others ?? new Set<LiveQuery>()).add(live))
    if (!others)
      this.#log.warn('cannot read data of the mesh; proxies keep what they have', { subject, error })
  }

  /** Returns true if it was the last query that failed. */
  #forgetFailure(live: LiveQuery): boolean {
    for (const [error, queries] of this.#failing) {
      if (!queries.delete(live)) continue
      if (queries.size === 0) this.#failing.delete(error)
      return this.#failing.size === 0
    }
    return false
  }
}

function publish(live: LiveQuery, answer: Answer<unknown>): void {
  live.answer = answer
  for (const reader of live.readers) reader()
}
