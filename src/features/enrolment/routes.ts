import { featureRoutes, sharing, type FeatureRoute } from '../../api/routing/route.ts'
import type * as handlers from './server/handlers.ts'

type Context = handlers.EnrolmentContext

const { get, put, del } = featureRoutes<typeof handlers, Context>()

export const enrolmentRoutes: readonly FeatureRoute<typeof handlers, Context>[] = sharing(
  { namespaces: 'shared', scope: 'cluster', exposes: ['/v1/acl/tokens'] },
  [
    ...sharing({ permission: { resource: 'acl', access: 'read' } }, [
      get('/v1/invitations', (api) => api.listInvitations),
      get('/v1/hosts', (api) => api.listHosts),
      get('/v1/host/', (api) => api.readHost),
      get('/v1/operator/cluster-key', (api) => api.readClusterKey),
    ]),
    ...sharing({ permission: { resource: 'acl', access: 'write' }, retry: 'never' }, [
      put('/v1/invitation', (api) => api.createInvitation),
      del('/v1/invitation/', (api) => api.revokeInvitation),
      del('/v1/host/', (api) => api.removeHost),
    ]),
  ],
)
