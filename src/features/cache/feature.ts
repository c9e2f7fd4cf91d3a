/** The cache: each client agent keeps a copy of what its host uses, and answers from it also without servers. */
import type { Feature } from '../feature.ts'
import { cacheRoutes } from './routes.ts'
import { cacheSettings } from './settings.ts'

export const cache: Feature = {
  name: 'cache',
  settings: cacheSettings,
  routes: cacheRoutes,
  open: (agent) =>
    agent.config.server ? undefined : import('./client.ts').then(({ openCache }) => openCache(agent)),
  server: () => import('./server.ts'),
}
