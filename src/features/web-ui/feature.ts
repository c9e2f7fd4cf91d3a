/** Data that only the web UI needs: past leaders, recent key changes, and the contents of a KV folder. */
import type { Feature } from '../feature.ts'
import { webUiRoutes } from './routes.ts'

export const webUi: Feature = {
  name: 'web-ui',
  namespaces: 'each',
  routes: webUiRoutes,
  tables: () => import('./tables.ts'),
  server: () => import('./server.ts'),
}
