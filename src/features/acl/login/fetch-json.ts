/** Requests to the servers that auth methods depend on. */
import { setTimeout as delay } from 'node:timers/promises'
import { RegistryError } from '../../../base/failure.ts'
import { HttpClient, readBody } from '../../../net/http/client.ts'
import type { RedirectRule } from '../../../net/http/redirects.ts'
import { trusting } from '../../../net/trust.ts'
import { authFailure } from './auth-method.ts'

/** The total time for all attempts of one fetch, including the pauses between them. */
const timeoutMs = 10_000
const requestsMax = 10
const bytesMax = 1_048_576

interface Question {
  readonly url: string
  /** CA certificates in PEM. If undefined, the CAs that Node.js trusts are used. */
  readonly ca?: string | undefined
  /** The media types for the `Accept` header. */
  readonly accept?: string
  /** Sent as a bearer token. Redirects are not followed then, so it only reaches the configured server. */
  readonly token?: string
  /** If present, the request is a POST. */
  readonly body?: object
  /** The remedy to suggest for each error status. */
  readonly remedies?: Readonly<Record<number, string>>
}

/** Returns the URL without its password and query, which may contain secrets. */
export function shownUrl(url: string): string {
  const { origin, pathname } = new URL(url)
  return pathname === '/' ? origin : origin + pathname
}

/** Returns the JSON of a successful response. Errors never contain the response, because anyone can try to log in. */
export async function fetchJson(question: Question): Promise<unknown> {
  const url = shownUrl(question.url)
  try {
    return JSON.parse(String(await readBody(await successOf(question, url), bytesMax)))
  } catch (error) {
    if (error instanceof SyntaxError) throw authFailure(`${url} did not return JSON`)
    const { message, code, cause } = error as NodeJS.ErrnoException
    if (code === 'ETOOLARGE') throw authFailure(`${url} returned more than ${bytesMax} bytes`)
    if (cause instanceof RegistryError) throw cause
    throw error instanceof RegistryError ? error : authFailure(`no response from ${url}: ${message || code}`)
  }
}

/** Follows redirects, and retries when a busy server responds with `Retry-After`. */
async function successOf(question: Question, shown: string): Promise<AsyncIterable<Buffer>> {
  const { url, ca, accept = 'application/json', token, body: json } = question
  const client = new HttpClient({ tls: trusting(ca || undefined) })
  const deadlineMs = performance.now() + timeoutMs
  const request = {
    url,
    method: json ? 'POST' : 'GET',
    headers: { accept },
    token,
    json,
    redirects: token === undefined ? keepingHttps(shown) : undefined,
    signal: AbortSignal.timeout(timeoutMs),
  }
  for (let requests = 1; ; requests++) {
    const { status, headers, body } = await client.open(request)
    if (status >= 200 && status <= 299) return body
    body.destroy()
    const remedy = question.remedies?.[status]
    const refused = `${shown} returned status ${status}${remedy ? `: ${remedy}` : ''}`
    if (requests === requestsMax) throw authFailure(`${refused} after ${requestsMax} requests`)
    const pauseMs = status === 429 || status >= 500 ? retryAfterMs(headers['retry-after']) : Infinity
    if (performance.now() + pauseMs >= deadlineMs) throw authFailure(refused)
    await delay(pauseMs)
  }
}

function keepingHttps(shown: string): RedirectRule {
  return ({ from, to }) => {
    if (to.protocol === 'https:' || from.protocol === 'http:') return true
    throw authFailure(
      `${shown} redirects to an address without HTTPS, where anyone could tamper with the response`,
    )
  }
}

/** Parses `Retry-After`, which holds seconds or a date. Returns Infinity if it holds neither. */
function retryAfterMs(header = ''): number {
  const ms = /^\d+$/.test(header) ? Number(header) * 1_000 : Date.parse(header) - Date.now()
  return Number.isNaN(ms) ? Infinity : Math.max(0, ms)
}
