import { answeredHere, featureRoutes, type FeatureRoute } from '../../../api/routing/route.ts'
import type * as handlers from './handlers.ts'

const { get, put } = featureRoutes<typeof handlers, handlers.XdsContext>()

export const xdsRoutes: readonly FeatureRoute<typeof handlers, handlers.XdsContext>[] = answeredHere([
  get('/v1/agent/connect/xds', (api) => api.listStreams, {
    namespaces: 'default-only',
    permission: 'by-record',
    exposes: ['/v1/agent/services'],
  }),
  // The handler checks the token itself, because a proxy that has reported before may also report that it lost it.
  put('/v1/internal/connect/proxy-report', (api) => api.takeReport, {
    namespaces: 'default-only',
    permission: 'none',
    exposes: ['/v1/agent/connect/ca/leaf/'],
  }),
])
