/** Declares the routes and the table of namespaces. Their code is in src/namespaces, because the core uses it too. */
import { namespaceRoutes } from '../../namespaces/api/routes.ts'
import type { Feature } from '../feature.ts'

export const namespaces: Feature = {
  name: 'namespaces',
  namespaces: 'each',
  routes: namespaceRoutes,
  tables: () => import('../../state/namespaces/table.ts'),
  server: () => import('./server.ts'),
}
