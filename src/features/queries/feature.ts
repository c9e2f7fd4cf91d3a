/** Prepared queries: stored searches for services, with failover to other datacenters. */
import type { Feature } from '../feature.ts'

export const queries: Feature = {
  name: 'queries',
  server: () => import('./server.ts'),
}
