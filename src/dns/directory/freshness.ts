/** Whether a server's state is recent enough for DNS. */
import type { RegistryReader } from '../../ports/registry.ts'
import type { Clock } from '../../base/clock.ts'
import type { DnsConfig } from '../../config/dns.ts'

export interface Freshness {
  isFresh(): boolean
  /** Resolves when the state is fresh. Rejects if that is not possible. */
  refresh(): Promise<void>
}

/** For directories that update themselves. */
export const alwaysFresh: Freshness = { isFresh: () => true, refresh: () => Promise.resolve() }

export function freshnessOf(registry: RegistryReader, clock: Clock, settings: DnsConfig): Freshness {
  const { allowStale, maxStaleMs } = settings
  /** The state cannot be too old before this time. */
  let freshUntilMs = Number.NEGATIVE_INFINITY
  return {
    isFresh() {
      // Other servers answer until then.
      if (!registry.isCaughtUp()) return true
      const nowMs = clock.nowMs()
      if (!allowStale) return false
      if (nowMs >= freshUntilMs) freshUntilMs = nowMs + maxStaleMs - registry.contact().lastContactMs
      return nowMs < freshUntilMs
    },
    async refresh() {
      await registry.readBarrier('default')
    },
  }
}
