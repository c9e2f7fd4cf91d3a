/** Requests to the servers that auth methods depend on. */
import { once } from 'node:events'
import * as http from 'node:http'
import { setTimeout as delay } from 'node:timers/promises'
import { agentThrough } from '../../../base/net/proxy-agent.ts'
import { RegistryError } from '../../../base/failure.ts'
import { proxyOf } from '../../../base/net/proxy.ts'
import { trusting } from '../../../base/net/trust.ts'
import { requestHttps } from '../../../base/tls/https.ts'
import { authFailure } from './auth-method.ts'

/** For all requests of one question, and the pauses between them. */
const timeoutMs = 10_000
const requestsMax = 10
const bytesMax = 1_048_576

interface Question {
  readonly url: string
  /** PEM. If undefined, the authorities that Node.js trusts. */
  readonly ca?: string | undefined
  /** Media types. */
  readonly accept?: string
  /** Sent as a bearer token. Redirects are not followed then, so it only reaches the configured server. */
  readonly token?: string
  /** If present, the request is a POST. */
  readonly body?: object
}

/** Without a password and a query, which may hold a secret. */
export function shownUrl(url: string): string {
  const { origin, pathname } = new URL(url)
  return pathname === '/' ? origin : origin + pathname
}

/** Returns the JSON of a successful response. Errors never contain the response, because anybody can try to log in. */
export async function fetchJson(question: Question): Promise<unknown> {
  const url = shownUrl(question.url)
  try {
    return JSON.parse(await textOf(await successOf(question, url), url))
  } catch (error) {
    if (error instanceof SyntaxError) throw authFailure(`${url} did not answer with JSON`)
    const { message, code } = error as NodeJS.ErrnoException
    throw error instanceof RegistryError ? error : authFailure(`no answer from ${url}: ${message || code}`)
  }
}

const redirects: ReadonlySet<number> = new Set([301, 302, 303, 307, 308])

/** Follows redirects, and repeats the request when a busy server asks for that. */
async function successOf(question: Question, url: string): Promise<http.IncomingMessage> {
  const signal = AbortSignal.timeout(timeoutMs)
  const deadlineMs = performance.now() + timeoutMs
  let target = new URL(question.url)
  for (let requests = 1; ; requests++) {
    const response = await send(target, question, signal)
    const { statusCode: status = 0, headers } = response
    if (status >= 200 && status <= 299) return response
    response.destroy()
    const refused = `${url} answered with status ${status}`
    if (requests === requestsMax) throw authFailure(`${refused} after ${requestsMax} requests`)
    if (redirects.has(status) && headers.location !== undefined && question.token === undefined) {
      target = redirected(target, headers.location, url)
      continue
    }
    const pauseMs = status === 429 || status >= 500 ? retryAfterMs(headers['retry-after']) : Infinity
    if (performance.now() + pauseMs >= deadlineMs) throw authFailure(refused)
    await delay(pauseMs)
  }
}

/** A password in the address is kept only by a relative redirect, which stays on the same server. */
function redirected(from: URL, location: string, url: string): URL {
  const to = URL.parse(location, from.href)
  if (to && (to.protocol === 'https:' || to.protocol === from.protocol)) return to
  throw authFailure(`${url} redirects to an address without HTTPS, where anybody could replace the answer`)
}

/** The header has seconds or a date. Infinite without either. */
function retryAfterMs(header = ''): number {
  const ms = /^\d+$/.test(header) ? Number(header) * 1_000 : Date.parse(header) - Date.now()
  return Number.isNaN(ms) ? Infinity : Math.max(0, ms)
}

async function send(
  target: URL,
  { ca, accept = 'application/json', token, body }: Question,
  signal: AbortSignal,
): Promise<http.IncomingMessage> {
  const request = target.protocol === 'https:' ? requestHttps : http.request
  const outgoing = request(target, {
    method: body ? 'POST' : 'GET',
    agent: agentThrough(proxyOf(target, process.env), target.protocol, trusting(ca || undefined)),
    signal,
    headers: {
      Accept: accept,
      ...(body && { 'Content-Type': 'application/json' }),
      ...(token !== undefined && { Authorization: `Bearer ${token}` }),
    },
  })
  outgoing.end(body && JSON.stringify(body))
  const [response] = (await once(outgoing, 'response')) as [http.IncomingMessage]
  return response
}

async function textOf(response: AsyncIterable<Buffer>, url: string): Promise<string> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of response) {
    bytes += chunk.length
    if (bytes > bytesMax) throw authFailure(`${url} answered with more than ${bytesMax} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString()
}
