/** Decides from gossip how to secure connections with other agents. */
import type { KnownAgents } from '../../rpc/credentials.ts'
import type { DatacenterDirectory } from './datacenter-directory.ts'
import type { Pools } from './pools.ts'
import type { ServerDirectory } from './server-directory.ts'

interface Parts {
  readonly pools: Pools
  readonly servers: ServerDirectory
  readonly datacenters: DatacenterDirectory
  /** Whether all agents used TLS at some point. */
  readonly allUsedTls: () => boolean
}

export function knownAgents({ servers, datacenters }: Parts): KnownAgents {
  return {
    serverAt({ address, datacenter, id }) {
      if (datacenter !== datacenters.here) return datacenters.serverAt(address)
      return id === undefined ? servers.at(address) : servers.byId(id)
    },
    // Only release 0.1.0 did. Agents of Consul have no tag `tls` either, but never use this protocol.
    mayNeedPlainText: () => false,
  }
}
