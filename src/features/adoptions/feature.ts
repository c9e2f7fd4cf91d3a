/** Adoptions: an operator lets the client agents of another cluster move here once they have lost their servers. */
import type { Feature } from '../feature.ts'
import { adoptionRoutes } from './routes.ts'

export const adoptions: Feature = {
  name: 'adoptions',
  namespaces: 'shared',
  routes: adoptionRoutes,
  tables: () => import('./table.ts'),
  server: () => import('./server.ts'),
}
