/** Keeps a rewritten path below its new prefix. Pure. */
import type { HttpMatch, RouteDestination } from '../entries/kinds/service-router.ts'

/**
 * The start of the paths that a route must not take. If `/static` is rewritten to `/public/`, then `/static../admin`, which
 * is a normal path, would become `/public/../admin`.
 */
export function escapingPrefix(
  match: HttpMatch | undefined,
  destination: RouteDestination | undefined,
): string | undefined {
  const [from, to] = [match?.pathPrefix ?? '', destination?.prefixRewrite ?? '']
  return /[^/]$/.test(from) && /.\/$/.test(to) ? `${from}..` : undefined
}
