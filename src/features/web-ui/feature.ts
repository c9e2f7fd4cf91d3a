/** What only the web UI asks for: past leaders, recent changes of keys, and the contents of a folder. */
import type { Feature } from '../feature.ts'
import { webUiRoutes } from './routes.ts'

export const webUi: Feature = {
  name: 'web-ui',
  routes: webUiRoutes,
  tables: () => import('./tables.ts'),
  server: () => import('./server.ts'),
}
