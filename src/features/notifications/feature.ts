/** Notifications: the leader notifies receivers of failed checks and their recovery. `src/boot/server-role.ts` opens this feature. */
import type { Feature } from '../feature.ts'
import { notificationMetrics } from './metrics.ts'
import { notificationRoutes } from './routes.ts'
import { notificationSettings } from './settings.ts'

export const notifications: Feature = {
  name: 'notifications',
  namespaces: 'shared',
  settings: notificationSettings,
  metrics: notificationMetrics,
  routes: notificationRoutes,
  tables: () => import('./tables.ts'),
}
