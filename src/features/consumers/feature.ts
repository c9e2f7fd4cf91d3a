/** Consumers: who reads a service or a key, on any host. The assembly opens it, because it observes DNS and other agents. */
import type { Feature } from '../feature.ts'
import { consumerRoutes } from './routes.ts'
import { consumerSettings } from './settings.ts'

export const consumers: Feature = {
  name: 'consumers',
  settings: consumerSettings,
  routes: consumerRoutes,
}
