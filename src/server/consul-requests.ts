import { Subscriptions, type ConsulPort } from '../consul-rpc/index.ts'
import type { Logger } from '../base/logger.ts'
import type { ApiHandler } from '../ports/request.ts'
import { exactHeader } from '../ports/route.ts'

/** Consul agents need their records exactly as they sent them. */
export const exactly =
  (handler: ApiHandler): ApiHandler =>
  (request) =>
    handler({ ...request, headers: { ...request.headers, [exactHeader]: '1' } })

/** Returns a function that sends the subscribers to other servers. */
export function serveSubscriptions({ grpc }: ConsulPort, handler: ApiHandler, log: Logger): () => void {
  const subscriptions = new Subscriptions(handler, log)
  subscriptions.addTo(grpc)
  return () => subscriptions.stop()
}
