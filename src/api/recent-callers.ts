import type { Caller, Callers } from '../ports/access.ts'
import type { Clock } from '../base/clock.ts'

/** Short, because tokens can expire at any time. */
const retentionMs = 100
const cachedMax = 4_096

interface CallerCacheContext {
  readonly clock: Clock
  /** Index of the last applied log entry. */
  readonly applied: () => number
}

/** Caches callers while the state does not change, so that many requests need only one lookup. */
export function recentCallers(callers: Callers, { clock, applied }: CallerCacheContext): Callers {
  const known = new Map<string, Caller>()
  let basis = -1
  let untilMs = 0
  return {
    of(secret) {
      const nowMs = clock.nowMs()
      const index = applied()
      if (index !== basis || nowMs >= untilMs || known.size >= cachedMax) {
        known.clear()
        basis = index
        untilMs = nowMs + retentionMs
      }
      const recent = known.get(secret)
      if (recent) return recent
      const found = callers.of(secret)
      if (!(found instanceof Promise)) known.set(secret, found)
      return found
    },
  }
}
