/** The endpoints of discovery chains and merged defaults. */
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import { featureRoutes, sharing, type FeatureRoute } from '../../../api/routing/route.ts'
import type * as handlers from './handlers.ts'

const { get, post } = featureRoutes<typeof handlers, RegistryContext>()

export const chainRoutes: readonly FeatureRoute<typeof handlers, RegistryContext>[] = sharing(
  { namespaces: 'default-only', permission: { resource: 'service', access: 'read', on: 'name-in-path' } },
  [
    get('/v1/discovery-chain/', (api) => api.getChain, { isCopied: true }),
    // A read that uses POST, because the overrides are in the body.
    post('/v1/discovery-chain/', (api) => api.postChain, { answeredBy: 'any-server', retry: 'always' }),
    get('/v1/internal/mesh/defaults/', (api) => api.getDefaults, {
      isCopied: true,
      exposes: ['/v1/config/service-defaults/*'],
    }),
  ],
)
