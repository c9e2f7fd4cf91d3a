/** Sends single requests to the agent, and interprets its responses. */
import { parseWithFlags } from '../parts/exact-flags.ts'
import { say } from '../parts/language.tsx'
import { ask } from '../parts/session.ts'
import type { ApiRequest } from './request.ts'
import { inScope, type Scope } from './scope.ts'

export interface ApiResponse<T> extends Response {
  json(): Promise<T>
}

interface FetchOptions {
  readonly signal?: AbortSignal
  /** Instead of the user's. */
  readonly token?: string
  /** Does not add the datacenter and the namespace that the page shows. */
  readonly isLocal?: boolean
  /** Instead of the one that the page shows. */
  readonly scope?: Scope | undefined
}

export function fetchApi<T>(
  { method, url, body }: ApiRequest<T>,
  { signal, token, isLocal, scope }: FetchOptions = {},
): Promise<ApiResponse<T>> {
  return ask(
    isLocal ? url : inScope(url, scope),
    { method, body: body ?? null, signal: signal ?? null },
    token,
  )
}

export const isFiltered = ({ headers }: Response): boolean => headers.has('X-Consul-Results-Filtered-By-ACLs')

/** A proxy that does not forward `/v1/` returns its own 404 or its own page. Neither is a response from the cluster. */
export function isForeign({ ok, status, headers }: Response): boolean {
  if (ok) return headers.get('Content-Type')?.startsWith('text/html') ?? false
  return status === 404 && ![...headers.keys()].some((name) => /^x-(?:pro)?consul-/.test(name))
}

/** Why the agent rejected a request. The agent gives no reason only for URLs with unprintable characters. */
export function reasonOf({ status, statusText }: Response, body: string): string {
  return body.trim() || (status === 400 ? say('unprintableName') : statusText || say('noReason'))
}

/** The error code, or an empty string. */
export const codeOf = ({ headers }: Response): string => headers.get('X-Proconsul-Error') ?? ''

export function parseBody<T>({ url }: ApiRequest<T>, body: string): T {
  if (/^\/v1\/kv(?:-changes)?\//.test(url) && body.startsWith('[{')) return parseWithFlags(body) as T
  return body === '' ? (undefined as T) : JSON.parse(body)
}

/** The agent has answered with an error. */
export class Rejection extends Error {
  readonly code: string

  constructor(response: Response, body: string) {
    super(say('changeRejected', { reason: reasonOf(response, body) }))
    this.code = codeOf(response)
  }
}

/** Resolves with the parsed response; rejects with an error message for the user. */
export async function send<T>(
  sent: ApiRequest<T>,
  onHeaders?: (headers: Headers) => void,
  scope?: Scope,
): Promise<T> {
  const response = await fetchApi(sent, { scope }).catch(() => {
    throw new Error(say('noResponseToChange'))
  })
  const body = await response.text()
  if (isForeign(response)) throw new Error(say('noResponseToChange'))
  onHeaders?.(response.headers)
  if (response.ok) return parseBody(sent, body)
  throw new Rejection(response, body)
}

/** For an action with several requests. The user may switch to another namespace between two of them. */
export const sendIn = <T>(scope: Scope, sent: ApiRequest<T>): Promise<T> => send(sent, undefined, scope)

/** For a write that may succeed with warnings. They are in English. */
export async function sendWarned<T>(sent: ApiRequest<T>): Promise<{ saved: T; warnings: readonly string[] }> {
  let warnings: readonly string[] = []
  const saved = await send(
    sent,
    (headers) => (warnings = JSON.parse(headers.get('X-Proconsul-Warnings') ?? '[]')),
  )
  return { saved, warnings }
}
