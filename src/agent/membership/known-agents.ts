/** Decides from gossip how to secure connections with other agents. */
import type { KnownAgents } from '../../rpc/credentials.ts'
import type { DatacenterDirectory } from './datacenter-directory.ts'
import type { ServerDirectory } from './server-directory.ts'

interface Parts {
  readonly servers: ServerDirectory
  readonly datacenters: DatacenterDirectory
}

export function knownAgents({ servers, datacenters }: Parts): KnownAgents {
  return {
    serverAt({ address, datacenter, id }) {
      if (datacenter !== datacenters.here) return datacenters.serverAt(address)
      return id === undefined ? servers.at(address) : servers.byId(id)
    },
  }
}
