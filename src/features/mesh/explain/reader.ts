/** Turns the responses of an agent into facts, within a bounded time. */
import { urlOf } from '../../../../sdk/src/transport/request.ts'
import type { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import { codeIn } from '../../../base/reply-error.ts'
import { decodeJson } from '../../../follow/follow.ts'
import { apiRequest, isPartial, type ApiHandler, type ApiReply } from '../../../ports/request.ts'
import type { Fact } from './facts.ts'
import { oneLine } from './words.ts'

export interface ReaderParts {
  readonly ask: ApiHandler
  readonly clock: Pick<Clock, 'after'>
  readonly cancellation: Cancellation
  /** The caller has a token, or may read all services and nodes. */
  readonly learnsOmissions: boolean
}

type Decode<T> = (json: unknown, reply: ApiReply) => T

/** The timeouts for one response; for one that needs a server, once none seems reachable; and for all requests together. */
export const timeoutMs = { each: 3_000, withoutServers: 500, all: 10_000 } as const

export interface ReadSpec<T> {
  readonly target: string
  /** Where the response comes from; by default this datacenter's servers, or the cache. */
  readonly from?: 'agent' | 'servers' | 'other-datacenter'
  /** The value to use for status 404, if that is an expected result. */
  readonly absent?: { readonly value: T }
}

export class Reader {
  /** The age of the oldest response that no leader confirmed, or undefined if all were confirmed. */
  unconfirmedMs: number | undefined
  readonly #parts: ReaderParts
  readonly #replies = new Map<string, Promise<ApiReply | undefined>>()
  readonly #lacksServers = Promise.withResolvers<void>()
  /** Each function aborts the wait for one response. */
  readonly #waiting = new Set<() => void>()
  readonly #stops: (() => void)[] = []
  #isClosed = false

  constructor(parts: ReaderParts) {
    this.#parts = parts
    const close = (): void => this.close()
    this.#stops.push(parts.clock.after(timeoutMs.all, close))
    this.#stops.push(parts.cancellation.onCancel(close))
  }

  close(): void {
    this.#isClosed = true
    for (const stop of [...this.#stops, ...this.#waiting]) stop()
  }

  /** Identical targets are requested only once. */
  async read<T>(wanted: ReadSpec<NoInfer<T>>, decode: Decode<T>): Promise<Fact<T>> {
    const { from, absent } = wanted
    const [reply, mayHide] = await Promise.all([this.#reply(wanted), this.#mayHide()])
    if (!reply) return { problem: from === 'agent' ? 'no response in time' : 'no server responded in time' }
    const marks = { isPartial: mayHide || isPartial(reply) }
    if (reply.status === 404)
      return absent ? { ...absent, ...marks } : { problem: 'this agent does not report this' }
    try {
      return { value: decode(decodeJson(reply), reply), ...marks }
    } catch (error) {
      const problem = oneLine((error as Error).message) || `status ${reply.status}`
      return { problem, isDenied: reply.status === 403, code: codeIn(error) }
    }
  }

  /** Agents do not report ACL filtering to callers without a token. */
  async #mayHide(): Promise<boolean> {
    if (this.#parts.learnsOmissions) return false
    return (await this.#reply({ target: urlOf('GET /v1/acl/token/self') }))?.status !== 401
  }

  #reply(wanted: ReadSpec<unknown>): Promise<ApiReply | undefined> {
    return this.#replies.getOrInsertComputed(wanted.target, () => this.#ask(wanted))
  }

  async #ask({ target, from = 'servers' }: ReadSpec<unknown>): Promise<ApiReply | undefined> {
    if (this.#isClosed) return undefined
    const { ask, clock } = this.#parts
    const request = apiRequest('GET', target)
    const late = Promise.withResolvers<undefined>()
    const giveUp = (): void => late.resolve(undefined)
    const timers = [clock.after(timeoutMs.each, giveUp)]
    this.#waiting.add(giveUp)
    if (from !== 'agent')
      void this.#lacksServers.promise.then(
        () => this.#waiting.has(giveUp) && timers.push(clock.after(timeoutMs.withoutServers, giveUp)),
      )
    const reply = await Promise.race([ask(request), late.promise])
    this.#waiting.delete(giveUp)
    for (const cancel of timers) cancel()
    if (!reply) request.cancellation.cancel()
    if (from === 'servers') this.#noteServers(reply)
    return reply
  }

  #noteServers(reply: ApiReply | undefined): void {
    if (reply && reply.headers['X-Consul-Knownleader'] !== 'false') return
    this.#lacksServers.resolve()
    const ageMs = Number(reply?.headers['X-Consul-Lastcontact']) || 0
    if (reply) this.unconfirmedMs = Math.max(this.unconfirmedMs ?? 0, ageMs)
  }
}
