/** Keeps a copy of one API response up to date. */
import { exponentialBackoff } from '../base/backoff.ts'
import { Cancellation } from '../base/cancellation.ts'
import { isUnconfirmed } from '../base/error-code.ts'
import { apiRequest, indexIn, replyOf, type ApiHandler, type ApiReply } from '../ports/request.ts'
import { Copy, lastKnown, type CopyRules, type Outcome } from './copy.ts'
import { tokenHeaderOf, type Follow, type FollowRequest } from './follow.ts'

export interface ReplicaQuery<T>
  extends CopyRules, Pick<FollowRequest, 'subject' | 'token' | 'denialRemedy' | 'waitMs'> {
  /** Path and query. With `stale`, any server may respond, but the copy never goes back in time. */
  readonly target: string
  /** Distinguishes queries that have the same target but are decoded differently. */
  readonly variant?: string
  /** The endpoint cannot block, although it has an index. */
  readonly isPolled?: boolean
  /** Whether this outcome raises a condition if it lasts. By default, `denied` and `unknown` do. */
  readonly isReported?: (outcome: Outcome<unknown>) => boolean
  /** Without a first response in this time, the replica is overdue. */
  readonly timeoutMs?: number
  /** The delay after this many attempts in a row without a value. */
  readonly retryMs?: (failures: number, outcome: Outcome<unknown>) => number
  /** `ask` sends a further request with the same token. A result that is identical to `last` is no change. */
  decode(reply: ApiReply, ask: ApiHandler, last: T | undefined): T | Promise<T>
}

/** Runs after each attempt, and never before `start` has returned. `hasChanged`: readers would see a difference. */
export type OnAttempt = (hasChanged: boolean) => void

const defaultWaitMs = 300_000
export const defaultRetryMs = exponentialBackoff({ min: 100, max: 3_000 })
const isFailure = ({ is }: Outcome<unknown>): boolean => is !== 'absent'

export class Replica<T> {
  readonly query: ReplicaQuery<T>
  /** Readers no longer wait for a value: there was no response within `timeoutMs`, or the source has refused one. */
  isOverdue = false
  /** The size of the last reply that had a value. */
  bytes = 0
  readonly #follow: Follow
  readonly #onAttempt: OnAttempt
  readonly #copy: Copy<T>
  readonly #cancellation = new Cancellation()
  /** The outcome at the last call of `#onAttempt`. */
  #published: Outcome<T>
  #cancelTimeout: (() => void) | undefined

  constructor(follow: Follow, query: ReplicaQuery<T>, onAttempt: OnAttempt) {
    this.query = query
    this.#follow = follow
    this.#onAttempt = onAttempt
    this.#copy = new Copy(query)
    this.#published = this.#copy.outcome
  }

  get outcome(): Outcome<T> {
    return this.#copy.outcome
  }

  /** Whether a blocking query follows the changes. Otherwise they are polled. */
  get isBlocking(): boolean {
    return this.#copy.index > 0 && !this.query.isPolled
  }

  start(): void {
    const { timeoutMs } = this.query
    if (timeoutMs !== undefined) {
      this.#cancelTimeout = this.#follow.clock.after(timeoutMs, () => {
        this.isOverdue = true
        this.#onAttempt(true)
      })
    }
    void this.#run()
  }

  stop(): void {
    this.#cancelTimeout?.()
    this.#cancellation.cancel()
  }

  /** Requests a response that the leader confirms, and adopts its value. Resolves with the reply, which may be an error. */
  async refresh(): Promise<ApiReply> {
    const before = this.#copy.index
    const reply = await this.#askLeader().catch(replyOf)
    const isSuperseded = this.#copy.index > Math.max(before, indexIn(reply))
    if (reply.status !== 200 || isSuperseded) return reply
    await this.#take(reply)
    this.#publish()
    return reply
  }

  async #run(): Promise<void> {
    const { query } = this
    const { target, retryMs = defaultRetryMs, isReported = isFailure } = query
    let rejection: Error | undefined
    const request: FollowRequest = {
      ...query,
      target: () => target,
      waitMs: query.waitMs ?? defaultWaitMs,
      retry: {
        delayMs: (failures, error) => {
          if (error !== rejection) this.#copy.fail(error)
          return retryMs(failures, this.outcome)
        },
        onFailure: () => this.#publish(),
        isReported: () => isReported(this.outcome),
      },
      cancellation: this.#cancellation,
    }
    const take = async (reply: ApiReply): Promise<void> => {
      rejection = await this.#take(await this.#unlessOlder(reply))
      // A blocking query can wait for something that is absent, if that has an index.
      if (rejection && (this.outcome.is !== 'absent' || indexIn(reply) === 0)) throw rejection
    }
    for await (const _ of this.#follow(request, take)) this.#publish()
  }

  /** A lower index comes from a server that lags, or from a cluster that was rebuilt. The leader knows which. */
  async #unlessOlder(reply: ApiReply): Promise<ApiReply> {
    const isLower = indexIn(reply) > 0 && indexIn(reply) < this.#copy.index
    const isStale = withoutStale(this.query.target) !== this.query.target
    return isLower && isStale && !isUnconfirmed(reply) ? this.#askLeader() : reply
  }

  #askLeader(): Promise<ApiReply> {
    return this.#ask(apiRequest('GET', withoutStale(this.query.target)))
  }

  /** Returns the error of a reply without a value. */
  async #take(reply: ApiReply): Promise<Error | undefined> {
    const nowMs = this.#follow.clock.nowMs()
    const error = this.#copy.reject(reply, nowMs)
    if (error) return error
    const value = await this.query.decode(reply, this.#ask, lastKnown(this.outcome)?.value)
    this.#copy.accept(value, reply, nowMs)
    this.bytes = reply.body.length
    return undefined
  }

  readonly #ask: ApiHandler = (request) =>
    this.#follow.ask({ ...request, headers: tokenHeaderOf(this.query.token?.()) }, this.#cancellation)

  #publish(): void {
    const [before, { outcome }] = [this.#published, this]
    if (this.#cancellation.cancelled) return
    this.#published = outcome
    if (outcome.is !== 'unknown') this.#cancelTimeout?.()
    if (outcome.is === 'absent' || outcome.is === 'denied') this.isOverdue = true
    this.#onAttempt(!looksEqual(before, outcome))
  }
}

function withoutStale(target: string): string {
  const [path = '', query = ''] = target.split('?')
  const kept = query.split('&').filter((parameter) => !/^(?:stale|max_stale=.*|)$/.test(parameter))
  return kept.length > 0 ? `${path}?${kept.join('&')}` : path
}

function looksEqual<T>(a: Outcome<T>, b: Outcome<T>): boolean {
  if (a.is === 'known' && b.is === 'known') return a.value === b.value && a.isPartial === b.isPartial
  if (a.is === 'known' || b.is === 'known' || a.is !== b.is) return false
  return (
    lastKnown(a) === lastKnown(b) && (lastKnown(a) !== undefined || a.error?.message === b.error?.message)
  )
}
