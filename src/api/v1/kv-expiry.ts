/** `PUT /v1/kv/KEY?expire=30s` */
import { parseDurationMs } from '../../base/duration.ts'
import { failure } from '../../base/failure.ts'
import { expiryGuard, expiryRange, isExpiry } from '../../base/rules/key-expiry.ts'
import type { ClassifiedHandler } from '../../ports/route.ts'
import type { QueryString } from '../query-string.ts'

/** Returns undefined for a key that does not expire. Throws `api.bad-request`. */
export function expiryOf(query: QueryString): number | undefined {
  const text = query.first('expire')
  if (text === undefined) return undefined
  const ms = parseDurationMs(text)
  if (!isExpiry(ms)) {
    const reason = `Invalid expire ${JSON.stringify(text)}: expected ${expiryRange}`
    throw failure('api.bad-request', { reason })
  }
  if (query.has('acquire') || query.has('release')) {
    const reason =
      'expire cannot be combined with acquire or release; use a session with a TTL and the Behavior "delete"'
    throw failure('api.bad-request', { reason })
  }
  return Math.ceil(ms)
}

/** Makes older servers along the path reject a write with `?expire`. Invalid queries are left to the handler. */
export function withExpiryGuard(handler: ClassifiedHandler): ClassifiedHandler {
  return (request) => {
    const isExpiring = request.route.mayExpire && /(^|&)expire(=|&|$)/.test(request.query)
    return handler(isExpiring ? { ...request, query: `flags=${expiryGuard}&${request.query}` } : request)
  }
}
