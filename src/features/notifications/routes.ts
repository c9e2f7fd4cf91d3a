import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { featureRoutes, type FeatureRoute } from '../../api/routing/route.ts'
import type { ApiReply } from '../../ports/request.ts'

interface NotificationApi {
  readonly readStatus: () => ApiReply
}

const { get } = featureRoutes<NotificationApi, RegistryContext>()

export const notificationRoutes: readonly FeatureRoute<NotificationApi, RegistryContext>[] = [
  get('/v1/operator/notifications', (api) => api.readStatus, {
    answeredBy: 'leader',
    permission: { resource: 'operator', access: 'read' },
    exposes: ['/v1/operator/autopilot/state'],
  }),
]
