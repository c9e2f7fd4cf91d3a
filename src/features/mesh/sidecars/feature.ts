/** Proxies that are registered with this agent. */
import type { Stop } from '../../../base/stop.ts'
import type { AgentBasics, AgentPorts, Feature } from '../../feature.ts'
import { sidecarSettings } from './settings.ts'

export const sidecars: Feature = {
  name: 'mesh/sidecars',
  namespaces: 'default-only',
  server: () => import('./server.ts'),
  findings: () => import('./findings.ts'),
  settings: sidecarSettings,
  open: (agent) => Promise.resolve({ start: (ports) => loadAtFirstProxy(agent, ports) }),
}

function loadAtFirstProxy(agent: AgentBasics, ports: AgentPorts): Stop {
  let started: Promise<Stop | undefined> | undefined
  const load = (): Promise<Stop | undefined> =>
    import('./proxies.ts')
      .then(({ completeProxies }) => completeProxies(agent, ports))
      .catch((error: unknown) => {
        agent.tools.log.error('cannot serve proxies; restart the agent', { error })
        return undefined
      })
  ports.local.table.completeWith({
    complete() {
      started ??= load()
      return 'its defaults have not been read'
    },
    forget() {},
    checksChanged() {},
    redirect: () => undefined,
  })
  return async () => (await started)?.()
}
