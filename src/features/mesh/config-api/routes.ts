/** The endpoints of config entries. */
import { aclWrite, serviceRead } from '../../../api/routing/permissions.ts'
import { featureRoutes, sharing, type FeatureRoute } from '../../../api/routing/route.ts'
import type * as handlers from './handlers.ts'
import type { MeshContext } from '../entries/primary.ts'

export const changesPath = '/v1/internal/config-changes'
export const consentPath = '/v1/config-accept-primary'

const { get, put, del, stamped } = featureRoutes<typeof handlers, MeshContext>()

export const entryRoutes: readonly FeatureRoute<typeof handlers, MeshContext>[] = sharing(
  { namespaces: 'default-only', permission: 'by-record' },
  [
    get('/v1/config/', (api) => api.readEntries, { isCopied: true, isShareable: true }),
    ...stamped(
      (api) => api.replayChanges,
      [
        put('/v1/config', (api) => api.putEntry),
        del('/v1/config/', (api) => api.deleteEntry),
        put('/v1/config-batch', (api) => api.applyBatch, { exposes: ['/v1/config', '/v1/config/'] }),
      ],
    ),
    get(changesPath, (api) => api.readChanges, { exposes: ['/v1/config/'] }),
    // This endpoint can cause any config entry, intention or ACL record to be deleted.
    put(consentPath, (api) => api.acceptPrimary, {
      permission: aclWrite,
      retry: 'never',
      exposes: ['/v1/config/'],
    }),
    // Not cached on client agents, because the response may contain private keys.
    get('/v1/internal/mesh/api-gateway/', (api) => api.readApiGateway, {
      permission: serviceRead,
      exposes: ['/v1/config/'],
    }),
  ],
)
