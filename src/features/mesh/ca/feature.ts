/** The certificate authority, and the leaf certificates of services. */
import type { AgentPorts, AgentBasics, Feature, FeatureOnAgent } from '../../feature.ts'
import { meshSettings } from '../settings.ts'
import type { AgentCertificates } from './agent/certificates.ts'
import { caMetrics } from './metrics.ts'
import { agentRoutes, serverRoutes } from './routes.ts'

export const certificateAuthority: Feature = {
  name: 'mesh/ca',
  namespaces: 'default-only',
  settings: meshSettings,
  metrics: caMetrics,
  routes: [...serverRoutes, ...agentRoutes],
  open: async (basics) => loadedAtFirstRequest(basics),
  tables: () => import('./tables.ts'),
  findings: () => import('./findings.ts'),
  server: () => import('./server.ts'),
}

function loadedAtFirstRequest(basics: AgentBasics): FeatureOnAgent {
  const started = Promise.withResolvers<AgentPorts>()
  let loading: Promise<AgentCertificates> | undefined
  const load = async (): Promise<AgentCertificates> =>
    (await import('./agent/certificates.ts')).openCertificates(basics, await started.promise)
  return {
    handlers: (core) =>
      agentRoutes.map((route) => [
        route,
        async (call) => route.handler(await (loading ??= load()))(core, call),
      ]),
    start(ports) {
      started.resolve(ports)
      return () => void loading?.then((certificates) => certificates.stop())
    },
  }
}
