import { serviceRead } from '../../api/routing/permissions.ts'
import { featureRoutes, sharing, type FeatureRoute } from '../../api/routing/route.ts'
import type * as handlers from './handlers.ts'

type ConsumersApi = typeof handlers

const { get, put } = featureRoutes<ConsumersApi, handlers.ConsumersContext>()

export const reportsPath = '/v1/internal/consumers/'

export const consumerRoutes: readonly FeatureRoute<ConsumersApi, handlers.ConsumersContext>[] = sharing(
  { namespaces: 'each', permission: 'by-record' },
  [
    get('/v1/catalog/consumers/', (api) => api.listOfService, {
      permission: serviceRead,
      exposes: ['/v1/catalog/service/*'],
    }),
    get('/v1/catalog/key-consumers/', (api) => api.listOfKey, {
      permission: { resource: 'key', access: 'read', on: 'name-in-path' },
      exposes: ['/v1/kv/*'],
    }),
    get('/v1/catalog/missing-services', (api) => api.listOfMissing, { exposes: ['/v1/catalog/services'] }),
    get('/v1/internal/ui/graph', (api) => api.readGraph, {
      exposes: [
        '/v1/catalog/services',
        '/v1/catalog/service/',
        '/v1/health/service/',
        '/v1/config/',
        '/v1/connect/intentions',
      ],
    }),
    get(reportsPath, (api) => api.readPart, { exposes: ['/v1/catalog/service/', '/v1/kv/'] }),
    put(reportsPath, (api) => api.takeReport, {
      isUsedBySync: true,
      answeredBy: 'any-server',
      retry: 'after-loss',
      exposes: ['/v1/catalog/register'],
    }),
  ],
)
