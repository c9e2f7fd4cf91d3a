import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { featureRoutes, sharing, type FeatureRoute, type Run } from '../../api/routing/route.ts'
import type * as silences from './silences/handlers.ts'

type NotificationApi = typeof silences &
  Readonly<Record<'readStatus' | 'listAlerts' | 'test', Run<RegistryContext>>>

const { get, put, post, del, stamped } = featureRoutes<NotificationApi, RegistryContext>()

export const notificationRoutes: readonly FeatureRoute<NotificationApi, RegistryContext>[] = [
  get('/v1/operator/notifications', (api) => api.readStatus, {
    namespaces: 'shared',
    answeredBy: 'leader',
    permission: { resource: 'operator', access: 'read' },
    exposes: ['/v1/operator/autopilot/state'],
  }),
  post('/v1/operator/notifications/test', (api) => api.test, {
    namespaces: 'shared',
    retry: 'never',
    permission: { resource: 'operator', access: 'write' },
    exposes: ['/v1/operator/autopilot/configuration'],
  }),
  get('/v1/internal/ui/alerts', (api) => api.listAlerts, {
    namespaces: 'each',
    permission: { resource: 'operator', access: 'read' },
    exposes: ['/v1/health/state/', '/v1/operator/autopilot/state'],
  }),
  get('/v1/health/silences', (api) => api.listSilences, {
    namespaces: 'each',
    permission: 'by-record',
    exposes: ['/v1/health/state/'],
  }),
  ...sharing(
    {
      permission: 'by-record',
      namespaces: 'each',
      reportsRejection: true,
      exposes: ['/v1/agent/maintenance', '/v1/agent/service/maintenance/'],
    },
    stamped(
      (api) => api.replayChange,
      [
        put('/v1/health/silence', (api) => api.setSilence),
        del('/v1/health/silence', (api) => api.removeSilence),
      ],
    ),
  ),
]
