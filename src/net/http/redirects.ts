/** Which redirects a request follows, and which headers it forwards. */
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http'

export interface Redirect {
  readonly status: number
  readonly from: URL
  readonly to: URL
  /** False if the request would become a GET without a body. */
  readonly keepsMethod: boolean
  /** False if it leads to another host, or from HTTPS to HTTP. */
  readonly keepsCredentials: boolean
}

/** Return false to get the redirect as the response, or throw to fail the request. */
export type RedirectRule = (redirect: Redirect) => boolean

/** Follows every redirect, like Go's HTTP client. */
export const anyRedirect: RedirectRule = () => true

/** For writes whose success must mean that the body has arrived. */
export const sameMethod: RedirectRule = ({ keepsMethod }) => keepsMethod

export const redirectsMax = 10

const statuses: ReadonlySet<number> = new Set([301, 302, 303, 307, 308])

/** Undefined unless the response redirects to a valid HTTP or HTTPS URL. */
export function redirectIn(
  { statusCode: status = 0, headers }: Pick<IncomingMessage, 'statusCode' | 'headers'>,
  from: URL,
  method: string,
): Redirect | undefined {
  const to = statuses.has(status) && headers.location ? URL.parse(escaped(headers.location), from.href) : null
  if (!to || !/^https?:$/.test(to.protocol)) return undefined
  const keepsMethod = status >= 307 || method === 'GET' || method === 'HEAD'
  const isDowngrade = from.protocol === 'https:' && to.protocol === 'http:'
  return { status, from, to, keepsMethod, keepsCredentials: to.hostname === from.hostname && !isDowngrade }
}

/** Each character of a header represents one byte, which URL parsing would encode as two. */
const escaped = (header: string): string =>
  header.replaceAll(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`)

const forFirstHost = /^(?:host|cookie|(?:proxy-)?authorization)$/
/** Servers use arbitrary header names for credentials, such as `X-Consul-Token` and `X-Api-Key`. */
const likeCredentials = /auth|cookie|credential|key|passw|secret|signature|token/

/** Names are in lower case. `keepsOwn` withholds only the standard headers, and only from other hosts. */
export function headersAfter(
  { from, to, keepsMethod, keepsCredentials }: Redirect,
  headers: OutgoingHttpHeaders,
  keepsOwn = false,
): OutgoingHttpHeaders {
  const isWithheld = (name: string): boolean =>
    (!keepsMethod && name === 'content-length') ||
    (to.hostname !== from.hostname && forFirstHost.test(name)) ||
    (!keepsCredentials && !keepsOwn && likeCredentials.test(name))
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !isWithheld(name)))
}
