/** The endpoints that show the mesh in the catalog. */
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import { serviceRead } from '../../../api/routing/permissions.ts'
import { featureRoutes, sharing, type FeatureRoute } from '../../../api/routing/route.ts'
import type * as handlers from './handlers.ts'

const { get } = featureRoutes<typeof handlers, RegistryContext>()

const ofService = { hasAddresses: true, permission: serviceRead, consumes: { kind: 'service' } } as const

export const meshCatalogRoutes: readonly FeatureRoute<typeof handlers, RegistryContext>[] = sharing(
  { namespaces: 'default-only', isDiscovery: true, isShareable: true, isCopied: true },
  [
    get('/v1/health/connect/', (api) => api.readConnectHealth, {
      ...ofService,
      listsInstances: { of: 'mesh', hasChecks: true },
    }),
    get('/v1/health/ingress/', (api) => api.readIngressHealth, {
      ...ofService,
      listsInstances: { of: 'gateways', hasChecks: true },
    }),
    // As in Consul, a caller who may not read the service gets an empty list instead of an error.
    get('/v1/catalog/connect/', (api) => api.readConnectCatalog, {
      ...ofService,
      permission: 'by-record',
      looksUp: 'service',
      listsInstances: { of: 'mesh', hasChecks: false },
    }),
    get('/v1/catalog/gateway-services/', (api) => api.readGatewayServices, { permission: serviceRead }),
    get('/v1/internal/mesh/virtual-ip/', (api) => api.readVirtualIp, {
      permission: serviceRead,
      exposes: ['/v1/catalog/connect/*'],
    }),
  ],
)
