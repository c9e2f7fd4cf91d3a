/** `limits.request_limits`: how many reads and writes per second a server accepts from all clients together. */
import type { Clock } from '../base/clock.ts'
import { failure } from '../base/failure.ts'
import type { Logger } from '../base/logger.ts'
import type { Metrics } from '../domain/metrics.ts'
import type { Limits } from '../config/limits.ts'
import { type ClassifiedHandler, needsLeader } from '../ports/route.ts'
import { replyOf } from '../ports/request.ts'
import { TokenBucket } from '../base/token-bucket.ts'

interface RateParts {
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Metrics
  /** The current settings. */
  readonly requests: () => Limits['requests']
  readonly leads: () => boolean
}

/** As in Consul: after a pause, the requests of this many seconds may arrive in a burst. */
const burstSeconds = 10
/** Limits the number of log lines during a flood of requests. */
const logIntervalMs = 10_000

export function withinRates(handler: ClassifiedHandler, parts: RateParts): ClassifiedHandler {
  const { clock, requests, metrics } = parts
  const bucket = (rate: 'readRate' | 'writeRate'): TokenBucket =>
    new TokenBucket(clock, () => {
      const perSecond = requests()[rate]
      return { perSecond, burst: Math.max(1, perSecond * burstSeconds) }
    })
  const buckets = { read: bucket('readRate'), write: bucket('writeRate') }
  const exceeded = metrics.meter('rpc.rate_limit.exceeded')
  let logAgainAtMs = 0

  return (request) => {
    const { mode, readRate, writeRate } = requests()
    if (mode === 'disabled' || request.route.isRateExempt) return handler(request)
    request.lease?.end()
    const kind = needsLeader(request) ? 'write' : 'read'
    if (buckets[kind].take()) return handler(request)
    exceeded.add(1)
    const perSecond = kind === 'write' ? writeRate : readRate
    if (clock.nowMs() >= logAgainAtMs) {
      logAgainAtMs = clock.nowMs() + logIntervalMs
      parts.log.warn('the request rate exceeds request_limits', { kind, perSecond, mode })
    }
    if (mode === 'permissive') return handler(request)
    const code = kind === 'write' && parts.leads() ? 'limits.leader-rate' : 'limits.server-rate'
    return Promise.resolve(replyOf(failure(code, { kind, perSecond })))
  }
}
