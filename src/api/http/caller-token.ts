/** Takes the token out of a request, including the query, so that it never appears in logs, errors or cache keys. */
import type { IncomingHttpHeaders } from 'node:http'

interface Found {
  /** Empty if there is none. */
  readonly token: string
  /** The query without the token. */
  readonly query: string
}

/** As in Consul, the first one that is not empty counts: `?token`, `X-Consul-Token`, then `Authorization: Bearer`. */
export function takeToken(rawQuery: string, headers: IncomingHttpHeaders): Found {
  const { token, query } =
    rawQuery !== '' && mayHaveToken.test(rawQuery) ? takeFromQuery(rawQuery) : { token: '', query: rawQuery }
  return { token: token || String(headers['x-consul-token'] ?? '') || bearerOf(headers.authorization), query }
}

/** The name may be percent-encoded. */
const mayHaveToken = /token|%/i

function takeFromQuery(query: string): Found {
  const [secret, rest] = [new Array<string>(), new Array<string>()]
  for (const part of query.split('&')) (isToken(part) ? secret : rest).push(part)
  const [first = ''] = secret
  const value = first.slice(first.indexOf('=') + 1).replaceAll('+', ' ')
  return { token: first.includes('=') ? decoded(value) : '', query: rest.join('&') }
}

function isToken(part: string): boolean {
  const [name = ''] = part.split('=', 1)
  return decoded(name).toLowerCase() === 'token'
}

/** Invalid encodings are rejected later, with the rest of the query. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

function bearerOf(authorization: string | undefined): string {
  return authorization === undefined ? '' : (/^bearer +(\S+)/i.exec(authorization)?.[1] ?? '')
}
