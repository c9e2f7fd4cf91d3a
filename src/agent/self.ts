/** The agent's description of itself for the API. */
import type { AgentConfig } from '../config/config.ts'
import { debugConfigOf } from './debug-config.ts'
import type { LocalServices } from './local/local-services.ts'
import type { Pools } from './membership/pools.ts'
import type { AgentSelf } from '../ports/self.ts'
import type { RaftStatus } from '../raft/index.ts'
import type { RunningServer } from '../server/server.ts'
import { statsOf, type StatsSources } from './stats.ts'
import type { Certificates } from './tls/certificates.ts'

interface SelfSources {
  /** Changes when the configuration is reloaded. */
  readonly current: { readonly config: AgentConfig }
  readonly nodeId: string
  readonly pools: Pools
  readonly local: LocalServices
  readonly server: RunningServer | undefined
  readonly certificates: Certificates
  readonly conditions: StatsSources['conditions']
  readonly disk: StatsSources['disk']
}

type Picture = Omit<AgentSelf, 'leave' | 'reload'>

export function describeSelf(sources: SelfSources): Picture {
  const { current, nodeId, pools, server } = sources
  const { config } = current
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
      return debugConfigOf(current.config, nodeId)
    },
    coordinate: () => (config.coordinates ? pools.lan.coordinate() : undefined),
    stats: () =>
      statsOf({ ...sources, config, raft: server && (() => statusOf(server)), quota: server?.quota }),
  }
}

function statusOf({ raft, registry }: RunningServer): RaftStatus & { readonly formatLevel: number } {
  return { ...raft.status(), formatLevel: registry.state.formatLevel }
}
