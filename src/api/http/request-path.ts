/** Checks paths before their endpoint is known. */
import { failure } from '../../base/failure.ts'
import type { ApiRequest } from '../../ports/request.ts'
import { decodePath } from '../name-in-path.ts'
import type { RouteIndex } from '../routing/route-index.ts'

/** Unprintable according to Go: control and format characters, and all spaces except the normal one. */
const unprintable = /[\p{C}\p{Zl}\p{Zp}]|(?! )\p{Zs}/u

/** True if the path has an unprintable character. Throws `api.bad-request` for an invalid encoding. */
export function isUnprintable(path: string, method: string): boolean {
  return path.includes('%') && unprintable.test(decodePath(path, method))
}

/**
 * The path without empty, `.` and `..` segments; the same path if it has none. Clients are redirected to it, as in
 * Consul. Encoded slashes and dots belong to a name: `a%2F%2Fb` is the key `a//b`.
 */
export function cleanPath(path: string): string {
  if (!path.includes('//') && !path.includes('/.')) return path
  const segments = path.split('/').slice(1)
  const kept: string[] = []
  for (const segment of segments) {
    if (segment === '..') kept.pop()
    else if (segment !== '' && segment !== '.') kept.push(segment)
  }
  if (segments.at(-1) === '') kept.push('')
  return kept.length === segments.length ? path : `/${kept.join('/')}`
}

/**
 * Throws `api.bad-request` if cleaning the path removed the whole name, although the request affects everything without
 * a name. A script with an empty `$KEY` requests to delete `/v1/kv//?recurse`, and would be redirected to a request
 * that deletes all keys.
 */
export function refuseLostName(
  routes: RouteIndex,
  { method, path }: Pick<ApiRequest, 'method' | 'path'>,
  clean: string,
): void {
  const folder = clean.endsWith('/') ? clean : `${clean}/`
  const { pattern, isAllWithoutName } = routes.routeOf({ method, path: folder })
  if (!isAllWithoutName || pattern !== folder) return
  if (!new RegExp(`^${pattern.replaceAll('/', '/+')}.`).test(path)) return
  throw failure('api.bad-request', { reason: `Missing key name; to delete all keys, use ${pattern}?recurse` })
}
