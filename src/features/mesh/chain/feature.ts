/** What config entries mean for one service: its discovery chain and its merged defaults. */
import type { Feature } from '../../feature.ts'
import { chainRoutes } from './routes.ts'

export const discoveryChain: Feature = {
  name: 'mesh/chain',
  namespaces: 'default-only',
  routes: chainRoutes,
  server: () => import('./server.ts'),
}
