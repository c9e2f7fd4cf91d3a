/** Keeps a rewritten path below its new prefix. Pure. */
import type { HttpMatch, RouteDestination } from '../entries/kinds/service-router.ts'

/**
 * Returns the path prefix that a route must not match. If `/static` is rewritten to `/public/`, the
 * normalized path `/static../admin` would become `/public/../admin`.
 */
export function escapingPrefix(
  match: HttpMatch | undefined,
  destination: RouteDestination | undefined,
): string | undefined {
  const [from, to] = [match?.pathPrefix ?? '', destination?.prefixRewrite ?? '']
  return /[^/]$/.test(from) && /.\/$/.test(to) ? `${from}..` : undefined
}
