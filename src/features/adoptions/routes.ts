import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { featureRoutes, sharing, type FeatureRoute } from '../../api/routing/route.ts'
import type * as handlers from './handlers.ts'

const { get, put, del, stamped } = featureRoutes<typeof handlers, RegistryContext>()

export const adoptionRoutes: readonly FeatureRoute<typeof handlers, RegistryContext>[] = sharing(
  { namespaces: 'shared', scope: 'cluster', exposes: ['/v1/agent/join/'] },
  [
    get('/v1/operator/adoptions', (api) => api.listAdoptions, {
      permission: { resource: 'operator', access: 'read' },
    }),
    ...sharing(
      { permission: { resource: 'operator', access: 'write' } },
      stamped(
        (api) => api.replayChange,
        [
          put('/v1/operator/adoption/', (api) => api.adopt),
          del('/v1/operator/adoption/', (api) => api.endAdoption),
        ],
      ),
    ),
  ],
)
