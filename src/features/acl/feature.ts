/** Access control: tokens, policies, roles and logins. */
import type { Feature } from '../feature.ts'
import { aclAgentRoutes, aclRoutes } from './routes.ts'
import { aclSettings } from './settings.ts'

export const acl: Feature = {
  name: 'acl',
  settings: aclSettings,
  routes: [...aclRoutes, ...aclAgentRoutes],
  open: (agent) =>
    agent.config.acl.enabled
      ? import('./on-agent.ts').then(({ openOnAgent }) => openOnAgent(agent))
      : undefined,
  tables: () => import('./tables.ts'),
  findings: () => import('./findings.ts'),
  server: () => import('./server.ts'),
}
