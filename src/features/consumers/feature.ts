/** Consumers: who reads a service or key, on any host. The boot code opens this feature, because it observes DNS and other agents. */
import type { Feature } from '../feature.ts'
import { consumerRoutes } from './routes.ts'
import { consumerSettings } from './settings.ts'

export const consumers: Feature = {
  name: 'consumers',
  namespaces: 'shared',
  settings: consumerSettings,
  routes: consumerRoutes,
}
