/**
 * Consul ignores `?expire`, and would keep the key forever. An expiring write therefore sends this text as its
 * first `flags` parameter, which they reject as non-numeric. The real flags follow in a second one. The SDK has a copy.
 */
export const expiryGuard = 'expire-needs-proconsul-0.4.0'

export const expiryRange = 'a duration from 1s to 24h, such as 30s'

/** Each election restarts the timer, so a much longer duration might never expire. Sessions have the same maximum. */
export function isExpiry(ms: number | undefined): ms is number {
  return ms !== undefined && ms >= 1_000 && ms <= 86_400_000
}
