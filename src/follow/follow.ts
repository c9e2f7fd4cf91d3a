/** The loop around a blocking query, for every component that keeps an API response up to date. */
import { Cancellation } from '../base/cancellation.ts'
import type { Clock } from '../base/clock.ts'
import { failure } from '../base/failure.ts'
import { InvariantViolation } from '../base/invariant.ts'
import { pause } from '../base/pause.ts'
import type { Random } from '../base/random.ts'
import { ReplyError } from '../base/reply-error.ts'
import { stopAll } from '../base/stop.ts'
import type { FollowMonitor } from '../ports/follow-monitor.ts'
import { apiRequest, isBehind, type ApiHandler, type ApiReply, type ApiRequest } from '../ports/request.ts'
import { shareQueries } from './shared-queries.ts'

export type Timers = Pick<Clock, 'after' | 'nowMs'>

export interface FollowParts {
  readonly handler: ApiHandler
  /** Defaults to the system timers. */
  readonly clock?: Timers | undefined
  /** `Math.random` by default. */
  readonly random?: Pick<Random, 'next'> | undefined
  /** From the tools of an agent. Without it, failures raise no condition. */
  readonly followMonitor?: FollowMonitor | undefined
}

export interface FollowRequest {
  /** What is followed, for messages, such as `the certificate of "web"`. */
  readonly subject: string
  /** Returns the path and query of the next request, without `index` and `wait`. */
  readonly target: () => string
  /** Returns the secret, or undefined for a token of the agent. */
  readonly token?: () => string | undefined
  /** What the condition advises if the token is refused, where it is not obvious which token that is. */
  readonly denialRemedy?: () => string
  readonly headers?: Readonly<Record<string, string>>
  /** How long a query waits for a change. It fails if its reply is much later. Without it, the server decides. */
  readonly waitMs?: number
  /** The endpoint cannot block, although it has an index. */
  readonly isPolled?: boolean
  /** The delay after each response, so that changes arrive together. */
  readonly intervalMs?: number
  /**
   * Returns the index of the data that the caller has, or 0. Queries then wait for newer data, and older responses from a server without
   * a leader are skipped.
   */
  readonly knownIndex?: () => number
  /** Without it, the first failure ends the loop with its error. */
  readonly retry?: Retry
  readonly cancellation: Cancellation
}

export interface Retry {
  /** Returns the delay after this many failures in a row. Jitter shortens it by up to a quarter. */
  readonly delayMs: (failures: number, error: Error) => number
  readonly onFailure?: (
    error: Error,
    attempt: { readonly failures: number; readonly delayMs: number },
  ) => void
  /** Whether the failure becomes a condition if it lasts. By default it does. */
  readonly isReported?: () => boolean
}

/** Receives replies of any status, and throws if the reply is a failure. */
export type Decode<T> = (reply: ApiReply) => T | Promise<T>

export interface Follow {
  /**
   * Yields the current result and each later one, until the request is cancelled or the caller leaves the loop. The next query starts
   * when the caller requests the next value. A query that times out yields the unchanged result again.
   */
  <T>(request: FollowRequest, decode: Decode<T>): AsyncIterable<T>
  readonly clock: Timers
  /** Sends a single request that does not block. Rejects if it takes too long, or is cancelled. */
  ask(request: ApiRequest, cancellation: Cancellation): Promise<ApiReply>
}

/** An endpoint without an index or a hash cannot block, so it is polled. */
const pollMs = 10_000
const tokenCheckMs = 1_000
/** A reply may take this much longer than the query's wait time plus the sixteenth that a server adds to it. */
const replyMsMax = 30_000
const jitterMax = 0.25
/** A position is the parameter that makes a query wait: `index=7`, or `hash=…` for the services of an agent. */
const start = 'index=0'

export const systemTimers: Timers = {
  nowMs: () => performance.now(),
  after(delayMs, run) {
    const timer = setTimeout(run, delayMs)
    return () => clearTimeout(timer)
  },
}

/** Identical requests with equal tokens share one query if they use the same `Follow`. */
export function createFollow(given: FollowParts): Follow {
  const { handler, clock = systemTimers } = given
  const parts = { ...given, clock, shared: shareQueries(handler) }
  const ask: Follow['ask'] = (request, ended) => send(handler, request, { clock, ended, waitMs: 0 })
  return Object.assign(<T>(request: FollowRequest, decode: Decode<T>) => follow(parts, request, decode), {
    clock,
    ask,
  })
}

interface LoopParts extends FollowParts {
  readonly clock: Timers
  readonly shared: ApiHandler
}

async function* follow<T>(parts: LoopParts, request: FollowRequest, decode: Decode<T>): AsyncIterable<T> {
  const { clock, followMonitor } = parts
  const { cancellation, knownIndex, intervalMs = 0 } = request
  let [position, failures] = [start, 0]
  let round: Round | undefined
  try {
    while (!cancellation.cancelled) {
      round?.stop()
      // The same index may have a different result now.
      if (round?.isObsolete()) position = start
      round = startRound(parts, request)
      let value: T
      try {
        if (knownIndex && (failures === 0 || position !== start)) position = `index=${knownIndex()}`
        const reply = await query(parts, request, position, round)
        if (round.isObsolete()) continue
        // A lower index counts too: after a restore, the wait for the higher one could take forever.
        position = request.isPolled ? start : positionOf(reply)
        if (knownIndex && isBehind(reply, knownIndex())) continue
        value = await decode(reply)
      } catch (thrown) {
        // The next server then responds immediately instead of waiting for a change.
        position = start
        const error = thrown instanceof Error ? thrown : new Error(String(thrown))
        if (!round.isObsolete()) await backOff(parts, request, round, { error, failures: ++failures })
        continue
      }
      failures = 0
      followMonitor?.report(request, undefined)
      if (cancellation.cancelled) return
      yield value
      const delayMs = position === start ? pollMs : intervalMs
      if (delayMs > 0 && !round.isObsolete()) await pause(clock, delayMs, round.ended)
    }
  } finally {
    round?.stop()
    followMonitor?.report(request, undefined)
  }
}

/** One query and the delay after it. */
interface Round {
  readonly token: string | undefined
  /** Cancelled with the loop, and when an input of the query has changed. */
  readonly ended: Cancellation
  isObsolete(): boolean
  stop(): void
}

function startRound({ followMonitor }: LoopParts, request: FollowRequest): Round {
  const token = request.token?.()
  const ended = new Cancellation()
  const isObsolete = (): boolean => {
    if (token !== request.token?.()) ended.cancel()
    return ended.cancelled
  }
  const stop = stopAll([
    request.cancellation.onCancel(() => ended.cancel()),
    followMonitor?.onInputChange(() => (token === undefined ? ended.cancel() : isObsolete())),
  ])
  return { token, ended, isObsolete, stop }
}

function query(
  parts: LoopParts,
  request: FollowRequest,
  position: string,
  { token, ended }: Round,
): Promise<ApiReply> {
  const { handler, shared, clock } = parts
  const headers = { ...request.headers, ...tokenHeaderOf(token) }
  const asked = { ...apiRequest('GET', targetOf(request, position)), headers }
  return send(position === start ? handler : shared, asked, { clock, ended, waitMs: request.waitMs })
}

/** Each request has its own cancellation, so that a timeout does not end the loop. */
function send(
  handler: ApiHandler,
  request: ApiRequest,
  {
    clock,
    ended,
    waitMs,
  }: { readonly clock: Timers; readonly ended: Cancellation; readonly waitMs: number | undefined },
): Promise<ApiReply> {
  const { promise, resolve, reject } = Promise.withResolvers<ApiReply>()
  const abort = (error: Error): void => {
    reject(error)
    request.cancellation.cancel()
  }
  const timeoutMs = waitMs === undefined ? undefined : Math.ceil((waitMs * 17) / 16) + replyMsMax
  const stop = stopAll([
    ended.onCancel(() => abort(failure('api.cancelled'))),
    timeoutMs === undefined ? undefined : clock.after(timeoutMs, () => abort(new Error('no answer in time'))),
  ])
  handler(request).then(resolve, reject)
  return promise.finally(stop)
}

async function backOff(
  { clock, random, followMonitor }: LoopParts,
  request: FollowRequest,
  round: Round,
  { error, failures }: { readonly error: Error; readonly failures: number },
): Promise<void> {
  const { retry, subject, denialRemedy } = request
  if (!retry || error instanceof InvariantViolation) throw error
  const jitter = jitterMax * (random ? random.next() : Math.random())
  const delayMs = Math.round(retry.delayMs(failures, error) * (1 - jitter))
  followMonitor?.report(
    request,
    retry.isReported?.() === false ? undefined : { subject, error, denialRemedy },
  )
  retry.onFailure?.(error, { failures, delayMs })
  for (let leftMs = delayMs; leftMs > 0 && !round.isObsolete(); leftMs -= tokenCheckMs)
    await pause(clock, Math.min(leftMs, tokenCheckMs), round.ended)
}

export const tokenHeaderOf = (token: string | undefined): Readonly<Record<string, string>> =>
  token === undefined ? {} : { 'x-consul-token': token }

function positionOf({ headers }: ApiReply): string {
  const { 'X-Consul-Index': index, 'X-Consul-Contenthash': hash } = headers
  if (index !== undefined) return `index=${index}`
  return hash ? `hash=${encodeURIComponent(hash)}` : start
}

function targetOf(request: FollowRequest, position: string): string {
  const target = request.target()
  if (position === start) return target
  const wait = request.waitMs === undefined ? '' : `&wait=${request.waitMs}ms`
  return `${target}${target.includes('?') ? '&' : '?'}${position}${wait}`
}

/** Returns the JSON in a reply. Throws a `ReplyError` for any status but 200. */
export function decodeJson(reply: ApiReply): unknown {
  if (reply.status !== 200) throw new ReplyError(reply)
  return JSON.parse(reply.body.toString())
}
