/** The agent's description of itself for the API. */
import type { AgentConfig } from '../config/config.ts'
import { debugConfigOf } from './debug-config.ts'
import type { LocalServices } from './local/local-services.ts'
import type { Pools } from './membership/pools.ts'
import type { AgentSelf } from '../ports/self.ts'
import type { OwnServer } from '../ports/own-server.ts'
import { statsOf } from './stats.ts'
import type { Resources } from './telemetry/resources.ts'
import type { Certificates } from './tls/certificates.ts'

interface SelfSources extends Pick<AgentSelf, 'leave' | 'reload' | 'selfFields'> {
  /** Changes when the configuration is reloaded. */
  readonly current: { readonly config: AgentConfig }
  readonly nodeId: string
  readonly pools: Pools
  readonly locals: () => readonly LocalServices[]
  readonly server: OwnServer | undefined
  readonly certificates: Certificates
  readonly resources: Resources
  /** The features that this agent uses, in all namespaces. */
  readonly used: () => readonly Partial<Pick<AgentSelf, 'stats'>>[]
}

export function describeSelf(sources: SelfSources): AgentSelf {
  const { current, nodeId, pools, locals, server, certificates, leave, reload } = sources
  const { disk, conditions } = sources.resources
  const { config } = current
  // Clients read it at every start, and it changes only with a reload.
  let described: { readonly config: AgentConfig; readonly fields: AgentSelf['debugConfig'] } | undefined
  return {
    nodeName: config.nodeName,
    nodeId,
    datacenter: config.datacenter,
    primaryDatacenter: config.primaryDatacenter,
    server: config.server,
    get meta() {
      return current.config.nodeMeta
    },
    get debugConfig() {
      if (described?.config !== current.config)
        described = { config: current.config, fields: debugConfigOf(current.config, nodeId) }
      return described.fields
    },
    coordinate: () => (config.coordinates ? pools.lan.coordinate() : undefined),
    stats: () => {
      const core = statsOf({ config, pools, locals: locals(), server, certificates, disk, conditions })
      return sources.used().reduce((all, feature) => ({ ...all, ...feature.stats?.() }), core)
    },
    selfFields: () => sources.selfFields?.() ?? {},
    leave,
    reload,
  }
}
