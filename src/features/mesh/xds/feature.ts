/** The xDS server for Envoy and gRPC. */
import { settingsOf } from '../../../config/feature-settings.ts'
import type { AgentSelf } from '../../../ports/self.ts'
import type { AgentBasics, Feature, FeatureOnAgent } from '../../feature.ts'
import type { XdsListeners } from './listeners.ts'
import { xdsRoutes } from './routes.ts'
import { xdsSettings } from './settings.ts'
import { envoyVersions } from './versions.ts'

export const xds: Feature = {
  name: 'mesh/xds',
  settings: xdsSettings,
  routes: xdsRoutes,
}

export function openXds(agent: AgentBasics): FeatureOnAgent & Required<Pick<AgentSelf, 'selfFields'>> {
  let listeners: XdsListeners | undefined
  const { config } = agent
  const { plain, secure } = settingsOf(config, xdsSettings)
  const context = { nodeName: config.nodeName, streams: () => listeners?.streams() ?? [] }
  return {
    handlers: () =>
      xdsRoutes.map((route) => [
        route,
        async (call) => route.handler(await import('./handlers.ts'))(context, call),
      ]),
    selfFields() {
      const Ports = listeners?.ports ?? { Plaintext: plain.port, TLS: secure.port }
      const Port = Ports.TLS > 0 ? Ports.TLS : Ports.Plaintext
      return { xDS: { SupportedProxies: { envoy: envoyVersions }, Port, Ports } }
    },
    async serve(ports) {
      if (plain.port > 0 || secure.port > 0)
        listeners = await (await import('./listeners.ts')).openListeners(agent, ports)
      return () => listeners?.stop()
    },
    reconfigure: (next) => listeners?.reconfigure(next),
  }
}
