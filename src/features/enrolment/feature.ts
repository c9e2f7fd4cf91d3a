/** A cluster that one key secures, and whose hosts enrol with invitations. The assembly opens it before the network. */
import type { Feature } from '../feature.ts'
import { enrolmentRoutes } from './routes.ts'
import { enrolmentSettings } from './settings.ts'

export const enrolment: Feature = {
  name: 'enrolment',
  namespaces: 'shared',
  settings: enrolmentSettings,
  routes: enrolmentRoutes,
  tables: () => import('./tables.ts'),
  server: () => import('./server.ts'),
}
