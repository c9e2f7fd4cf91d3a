/** Data that only the web UI needs: past leaders, recent key changes, the contents of a KV folder, and the health of imports. */
import type { Feature } from '../feature.ts'
import { webUiRoutes } from './routes.ts'

export const webUi: Feature = {
  name: 'web-ui',
  namespaces: 'each',
  routes: webUiRoutes,
  tables: () => import('./tables.ts'),
  server: () => import('./server.ts'),
}
