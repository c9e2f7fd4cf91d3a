/** Peering: independent clusters, or two namespaces, copy chosen services to each other over Consul's protocol. */
import type { Feature } from '../feature.ts'

export const peering: Feature = {
  name: 'peering',
  namespaces: 'each',
  tables: () => import('./tables.ts'),
  server: () => import('./server.ts'),
}
