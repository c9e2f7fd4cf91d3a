/** The xDS server for Envoy and gRPC. */
import type { Condition } from '../../../domain/condition.ts'
import { settingsOf } from '../../../config/feature-settings.ts'
import type { ConditionSource } from '../../../ports/conditions.ts'
import type { AgentSelf } from '../../../ports/self.ts'
import type { AgentBasics, AgentPorts, Feature, FeatureOnAgent } from '../../feature.ts'
import type { XdsListeners } from './listeners.ts'
import { xdsMetrics } from './metrics.ts'
import { xdsRoutes } from './routes.ts'
import { xdsSettings } from './settings.ts'
import type { Proxies } from './status/open.ts'
import { envoyVersions } from './versions.ts'

export const xds: Feature = {
  name: 'mesh/xds',
  namespaces: 'default-only',
  settings: xdsSettings,
  metrics: xdsMetrics,
  routes: xdsRoutes,
}

export function openXds(
  agent: AgentBasics,
  currentConditions: ConditionSource,
): FeatureOnAgent & Required<Pick<AgentSelf, 'selfFields'>> {
  let listeners: XdsListeners | undefined
  const { config } = agent
  const { plain, secure } = settingsOf(config, xdsSettings)
  const started = Promise.withResolvers<AgentPorts>()
  let proxies: Proxies | undefined
  let loading: Promise<Proxies> | undefined
  const load = async (): Promise<Proxies> => {
    const [{ openProxies }, ports] = await Promise.all([import('./status/open.ts'), started.promise])
    return (proxies = openProxies(agent, ports, () => listeners?.streams() ?? [], currentConditions))
  }
  const loaded = (): Promise<Proxies> => (loading ??= load())
  return {
    handlers: () =>
      xdsRoutes.map((route) => [
        route,
        async (call) =>
          route.handler(await import('./handlers.ts'))(
            { nodeName: config.nodeName, ...(await loaded()) },
            call,
          ),
      ]),
    start(ports) {
      started.resolve(ports)
      if (plain.port > 0) agent.conditions.add(() => portConditions(listeners, ports))
      return () => proxies?.stop()
    },
    stats() {
      const counts = proxies?.counts() ?? {}
      return Object.keys(counts).length > 0 ? { proxies: counts } : {}
    },
    selfFields() {
      const Ports = listeners?.ports ?? { Plaintext: plain.port, TLS: secure.port }
      const Port = Ports.TLS > 0 ? Ports.TLS : Ports.Plaintext
      return { xDS: { SupportedProxies: { envoy: envoyVersions }, Port, Ports } }
    },
    async serve(ports) {
      if (plain.port > 0 || secure.port > 0)
        listeners = await (await import('./listeners.ts')).openListeners(agent, ports, loaded)
      return () => listeners?.stop()
    },
  }
}

/** Proxies that cannot connect have no status row, so nothing else would report them. */
function portConditions(listeners: XdsListeners | undefined, { local }: AgentPorts): Condition[] {
  if (!listeners || Math.max(listeners.ports.Plaintext, listeners.ports.TLS) > 0) return []
  if (![...local.services().values()].some(({ kind, connect }) => kind || connect?.native)) return []
  const message =
    'no gRPC port could be opened, so Envoy and gRPC applications receive no updates; free ports.grpc, and restart the agent'
  return [{ code: 'proxy-outdated', message }]
}
