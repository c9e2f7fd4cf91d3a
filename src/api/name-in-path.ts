import { isWriteMethod, type ClassifiedRequest } from '../ports/route.ts'
import { failure } from '../base/failure.ts'
import { hasMalformedEscape } from './query-string.ts'

/** The decoded part of the path after the route's pattern: a key, a name or an ID. */
export function nameInPath({ method, path, route }: ClassifiedRequest): string {
  return decodePath(path.slice(route.pattern.length), method)
}

/**
 * Throws `api.bad-request` for an invalid percent-encoding. In a read, bytes that are not UTF-8 become U+FFFD, so that
 * the name is absent, as in Consul. In a write, two such names would overwrite each other.
 */
export function decodePath(path: string, method: string): string {
  if (!path.includes('%')) return path
  try {
    return decodeURIComponent(path)
  } catch {
    if (!isWriteMethod(method) && !hasMalformedEscape(path)) return unescape(path)
    throw failure('api.bad-request', { reason: `Bad Request: invalid percent-encoding in the path ${path}` })
  }
}

const unescape = (path: string): string =>
  path.replaceAll(/(%[\da-f]{2})+/gi, (escapes) => Buffer.from(escapes.replaceAll('%', ''), 'hex').toString())
