import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { featureRoutes, sharing, type FeatureRoute } from '../../api/routing/route.ts'
import type * as handlers from './handlers.ts'

type HistoryApi = typeof handlers

const { get, del, stamped } = featureRoutes<HistoryApi, RegistryContext>()

export const historyRoutes: readonly FeatureRoute<HistoryApi, RegistryContext>[] = sharing(
  {
    namespaces: 'each',
    permission: 'by-record',
    exposes: ['/v1/health/state/', '/v1/health/service/', '/v1/health/node/'],
  },
  [
    get('/v1/health/history', (api) => api.readHistory),
    get('/v1/health/timelines', (api) => api.readTimelines),
    get('/v1/health/traffic-changes', (api) => api.readTrafficChanges, {
      exposes: ['/v1/config/', '/v1/connect/intentions', '/v1/catalog/node/', '/v1/catalog/service/'],
    }),
    ...stamped(
      (api) => api.replayWrite,
      [
        del('/v1/health/gone/', (api) => api.dismissService, {
          permission: { resource: 'service', access: 'write', on: 'name-in-path' },
          exposes: ['/v1/catalog/deregister'],
        }),
      ],
    ),
  ],
)
