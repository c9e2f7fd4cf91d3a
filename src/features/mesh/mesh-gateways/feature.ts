/** What servers do for mesh gateways. The gateways themselves are served by `watch/` and `envoy/`. */
import type { Feature } from '../../feature.ts'
import { meshGatewayRoutes } from './routes.ts'

export const meshGateways: Feature = {
  name: 'mesh/mesh-gateways',
  namespaces: 'default-only',
  routes: meshGatewayRoutes,
  tables: () => import('./tables.ts'),
  server: () => import('./server.ts'),
}
