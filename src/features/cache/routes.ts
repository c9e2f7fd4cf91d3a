/** The endpoint through which caches follow a server. */
import { featureRoutes, type FeatureRoute } from '../../api/routing/route.ts'
import { streamPath } from './protocol.ts'
import type { Publisher } from './server/publisher.ts'

const { get } = featureRoutes<undefined, Publisher>()

export const cacheRoutes: readonly FeatureRoute<undefined, Publisher>[] = [
  // Caches retry on their own, after a random delay.
  get(streamPath, () => (publisher, call) => publisher.open(call), {
    permission: 'by-record',
    namespaces: 'each',
    failsFast: true,
    isReopened: true,
    scope: 'cluster',
    exposes: ['/v1/catalog/services', '/v1/health/service/', '/v1/kv/'],
  }),
]
