/** The endpoints for mesh gateways and their callers. */
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import { operatorWrite } from '../../../api/routing/permissions.ts'
import { featureRoutes, sharing, type FeatureRoute } from '../../../api/routing/route.ts'
import type * as handlers from './handlers.ts'

export const modesPath = '/v1/connect/mesh-gateway-modes'
export const gatewaysPath = '/v1/internal/mesh/gateways'
export const servicesPath = '/v1/internal/mesh/services'

const { get, put } = featureRoutes<typeof handlers, RegistryContext>()

export const meshGatewayRoutes: readonly FeatureRoute<typeof handlers, RegistryContext>[] = [
  ...sharing({ namespaces: 'default-only', isShareable: true, isCopied: true }, [
    get(modesPath, (api) => api.readModes, { permission: 'none', exposes: ['/v1/discovery-chain/'] }),
    get(gatewaysPath, (api) => api.listGateways, {
      permission: 'by-record',
      exposes: ['/v1/health/service/'],
    }),
    get(servicesPath, (api) => api.listServices, {
      permission: 'by-record',
      exposes: ['/v1/catalog/services'],
    }),
  ]),
  put(modesPath, (api) => api.switchModesOn, {
    namespaces: 'default-only',
    permission: operatorWrite,
    retry: 'never',
    exposes: ['/v1/config'],
  }),
]
