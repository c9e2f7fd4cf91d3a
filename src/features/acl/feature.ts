/** Access control: tokens, policies, roles and logins. */
import type { Feature } from '../feature.ts'
import { aclAgentRoutes, aclRoutes } from './routes.ts'

export const acl: Feature = {
  name: 'acl',
  routes: [...aclRoutes, ...aclAgentRoutes],
  server: () => import('./server.ts'),
}
