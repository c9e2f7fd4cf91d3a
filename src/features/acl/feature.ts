/** Access control: tokens, policies, roles and logins. The assembly opens it before all other features. */
import type { Feature } from '../feature.ts'
import { aclAgentRoutes, aclRoutes } from './routes.ts'
import { aclSettings } from './settings.ts'

export const acl: Feature = {
  name: 'acl',
  namespaces: 'shared',
  settings: aclSettings,
  routes: [...aclRoutes, ...aclAgentRoutes],
  tables: () => import('./tables.ts'),
  findings: () => import('./findings.ts'),
  server: () => import('./server.ts'),
}
