/** `PUT /v1/kv/KEY?expire=30s` */
import { parseDurationMs } from '../../base/duration.ts'
import { failure } from '../../base/failure.ts'
import { expiryRange, isExpiry } from '../../domain/key-expiry.ts'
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
