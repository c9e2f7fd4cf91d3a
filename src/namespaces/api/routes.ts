/** The endpoints that manage namespaces. */
import { operatorWrite } from '../../api/routing/permissions.ts'
import { featureRoutes, sharing, type FeatureRoute } from '../../api/routing/route.ts'
import type * as handlers from './handlers.ts'

const { get, put, del, stamped } = featureRoutes<typeof handlers, handlers.NamespaceContext>()

/** Answers 200 in each namespace that exists. Any other request reveals as much, so it needs no token. */
export const existencePath = '/v1/internal/namespace'

export const namespaceRoutes: readonly FeatureRoute<typeof handlers, handlers.NamespaceContext>[] = [
  ...sharing({ namespaces: 'shared', permission: 'by-record' }, [
    get('/v1/namespaces', (api) => api.listNamespaces, { listsNamespaces: true }),
    get('/v1/namespace/', (api) => api.readNamespace),
  ]),
  ...sharing({ namespaces: 'shared', permission: operatorWrite }, [
    ...stamped(
      (api) => api.replayPut,
      [put('/v1/namespace', (api) => api.putNamespace), put('/v1/namespace/', (api) => api.putNamespace)],
    ),
    ...stamped(
      (api) => api.replayDeletion,
      [del('/v1/namespace/', (api) => api.deleteNamespace, { needsDefaultAt: ['fixed', 'naming'] })],
    ),
  ]),
  get(existencePath, (api) => api.confirmExistence, {
    namespaces: 'each',
    permission: 'none',
    exposes: ['/v1/namespace/'],
  }),
]
