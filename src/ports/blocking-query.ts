import { parseDurationMs } from '../base/duration.ts'
import type { ApiRequest } from './request.ts'
import type { ClassifiedRequest } from './route.ts'

export const isBlocking = ({ query }: ApiRequest): boolean => /(^|&)index=(?!0?(&|$))/.test(query)

/** Blocking queries and files have no time limit. */
export const isLongRunning = (request: ClassifiedRequest): boolean =>
  request.route.isFile || isBlocking(request)

/** Undefined if the default applies. */
export const waitMsOf = ({ query }: ApiRequest): number | undefined =>
  parseDurationMs(new URLSearchParams(query).get('wait') ?? '') || undefined

/** The same blocking query, for the rest of its time. */
export function withWait<Request extends ApiRequest>(request: Request, waitMs: number): Request {
  return { ...request, query: `wait=${Math.max(1, Math.ceil(waitMs))}ms&${request.query}` }
}

/** For each further attempt. Callers of a blocking query time out soon after its `wait`, so that must not start again. */
export function withRemainingWait<Request extends ApiRequest>(
  request: Request,
  elapsedMs: number,
  defaultWaitMs: number,
): Request {
  return isBlocking(request) ? withWait(request, (waitMsOf(request) ?? defaultWaitMs) - elapsedMs) : request
}

/** Whether a server that gets the request now may hold it on purpose. */
export const hasRemainingWait = (request: ApiRequest, elapsedMs: number, defaultWaitMs: number): boolean =>
  isBlocking(request) && elapsedMs < (waitMsOf(request) ?? defaultWaitMs)

/** If a server has held a blocking query for this long, what the query knew about other servers is outdated. */
export const longHoldMs = 15_000
