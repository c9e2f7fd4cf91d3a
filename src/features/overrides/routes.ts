/** The override endpoints. */
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { featureRoutes, sharing, type FeatureRoute } from '../../api/routing/route.ts'
import type * as handlers from './handlers.ts'

const { get, put, del, stamped } = featureRoutes<typeof handlers, RegistryContext>()

export const overrideRoutes: readonly FeatureRoute<typeof handlers, RegistryContext>[] = sharing(
  { namespaces: 'each', permission: 'by-record' },
  [
    get('/v1/catalog/overrides', (api) => api.listOverrides, {
      // A client agent needs its node's overrides to respond without servers.
      isCopied: true,
      exposes: ['/v1/catalog/node/', '/v1/catalog/service/', '/v1/health/state/'],
    }),
    ...sharing(
      {
        reportsRejection: true,
        // A client agent's cache then waits for the write.
        isDiscovery: true,
        exposes: ['/v1/catalog/register', '/v1/agent/maintenance', '/v1/agent/service/maintenance/'],
      },
      stamped(
        (api) => api.replayChange,
        [
          put('/v1/catalog/override', (api) => api.setOverride, { namespaceIn: [''] }),
          del('/v1/catalog/override', (api) => api.removeOverride),
        ],
      ),
    ),
  ],
)
