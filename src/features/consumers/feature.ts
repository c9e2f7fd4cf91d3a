/** Consumers: who reads a service or a key, on any host. */
import type { Feature } from '../feature.ts'
import { consumerRoutes } from './routes.ts'
import { consumerSettings } from './settings.ts'

export const consumers: Feature = {
  name: 'consumers',
  settings: consumerSettings,
  routes: consumerRoutes,
  // An agent that records nothing still says so, or every request would wait for it.
  open: (agent) => import('./on-agent.ts').then(({ openConsumers }) => openConsumers(agent)),
  server: () => import('./server.ts'),
}
