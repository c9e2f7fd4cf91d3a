/** Phase 4: the gossip pools, and the tasks of a server that need them. */
import { createJoiners, type Joiners } from '../agent/membership/join-cluster.ts'
import type { Pools } from '../agent/membership/pools.ts'
import { openGossip } from '../agent/network.ts'
import type { Shutdown } from '../base/shutdown.ts'
import type { Basics } from './basics.ts'
import type { AgentFeatures } from './features.ts'
import type { Role } from './role.ts'

interface Parts {
  readonly basics: Basics
  readonly features: AgentFeatures
  readonly role: Role
}

export interface Gossip {
  readonly pools: Pools
  /** They dial the configured addresses once they are started. */
  readonly joiners: Joiners
}

export async function startGossip({ basics, features, role }: Parts, shutdown: Shutdown): Promise<Gossip> {
  const { config, nodeId, tools, network, conditions } = basics
  const { onFatal } = basics.lifecycle
  const { server } = role
  const clusterId = (): string | undefined => server?.clusterId()
  const pools = await openGossip(
    {
      config,
      nodeId,
      tools,
      network,
      conditions,
      tags: basics.secured?.tags,
      tokens: features.tokens,
      clusterId,
      onFatal,
    },
    shutdown,
  )
  const joiners = createJoiners({ config, tools, pools, network, server, onFatal })
  role.startTasks?.(pools, joiners)
  const stopRenewal = basics.secured?.startRenewal?.({
    ...network,
    pool: pools.lan,
    joiner: joiners.lan,
    onFatal,
  })
  if (stopRenewal) shutdown.push(stopRenewal)
  return { pools, joiners }
}
