import type { ClassifiedHandler, ClassifiedRequest, RouteFacts } from '../../ports/route.ts'
import type { Clock } from '../../base/clock.ts'
import type { Meter, Metrics } from '../../domain/metrics.ts'

/** Wraps a handler to measure all requests to known endpoints, wherever they are handled. */
export function measured(
  handler: ClassifiedHandler,
  { clock, metrics }: { readonly clock: Clock; readonly metrics: Metrics },
): ClassifiedHandler {
  const asked = metrics.meter('client.rpc')
  const failed = metrics.meter('client.rpc.failed')
  const meters = new Map<RouteFacts, Meter>()

  const meterOf = ({ method, route }: ClassifiedRequest): Meter | undefined => {
    if (route.pattern === '') return undefined
    const known = meters.get(route)
    if (known) return known
    // Consul's format: /v1/kv/ is v1_kv_.
    const path = route.pattern.slice(1).replaceAll('/', '_')
    const meter = metrics.meter('api.http', { method, path })
    meters.set(route, meter)
    return meter
  }

  return async (request) => {
    const meter = meterOf(request)
    request.lease?.onRepeat(({ tookMs }) => {
      meter?.add(tookMs)
      asked.add(1)
    })
    const beganMs = clock.nowMs()
    const reply = await handler(request)
    meter?.add(clock.nowMs() - beganMs)
    if (request.route.answeredBy !== 'this-agent') {
      asked.add(1)
      if (reply.status >= 500) failed.add(1)
    }
    return reply
  }
}
