/** Decides which pools an agent keeps trying to join, and when it has succeeded. */
import { stopAll, type Stop } from '../../base/stop.ts'
import type { AgentConfig } from '../../config/config.ts'
import type { PoolMember } from '../../gossip/index.ts'
import type { OwnServer } from '../../ports/own-server.ts'
import type { Tools } from '../../ports/tools.ts'
import { isComplete } from './formation.ts'
import { keepJoining, rejoinWhenLost, rejoinWhileCutOff } from './joiner.ts'
import type { Pools } from './pools.ts'
import type { ServerDirectory } from './server-directory.ts'

interface Parts {
  readonly config: AgentConfig
  readonly tools: Pick<Tools, 'clock' | 'log'>
  readonly pools: Pools
  readonly servers: ServerDirectory
  /** Undefined on a client agent. */
  readonly server: Pick<OwnServer, 'hasState' | 'status'> | undefined
  /** Called after the last allowed attempt. */
  readonly onFatal: (error: Error) => void
}

export function joinOthers({ config, tools, pools, servers, server, onFatal: giveUp }: Parts): Stop {
  const { clock, log } = tools
  const { lan, wan } = pools
  // If servers share an address, each attempt may reach another server, or a client.
  const hasCluster = (): boolean => (server?.hasState() ? server.status().hasLeader : isComplete(servers))
  const isJoined = (): boolean => lan.members().length > 1 && hasCluster()
  const stops = [keepJoining({ pool: lan, isJoined, isClient: !server, clock, log, giveUp }, config)]
  const hasServers = (): boolean => servers.alive().length > 0
  if (!server) stops.push(rejoinWhenLost({ pool: lan, isJoined: hasServers, clock, log }, config))
  if (wan && config.wan) {
    // Servers of our own datacenter may be among the addresses, but the others are needed.
    const others = (): PoolMember[] => wan.members().filter(({ tags }) => tags['dc'] !== config.datacenter)
    const parts = { pool: wan, clock, log: log.child({ area: 'wan' }) }
    stops.push(
      keepJoining({ ...parts, isJoined: () => others().length > 0, giveUp }, config.wan),
      rejoinWhenLost({ ...parts, isJoined: () => isEachDatacenterAlive(others()) }, config.wan),
      rejoinWhileCutOff({ ...parts, isJoined: () => others().some(isAlive) }, config.wan),
    )
  }
  return stopAll(stops)
}

/** A datacenter counts until its servers are pruned or reaped. */
export function isEachDatacenterAlive(members: readonly PoolMember[]): boolean {
  const datacenters = Map.groupBy(members, ({ tags }) => tags['dc'])
  return [...datacenters.values()].every((servers) => servers.some(isAlive))
}

const isAlive = ({ status }: PoolMember): boolean => status === 'alive'
