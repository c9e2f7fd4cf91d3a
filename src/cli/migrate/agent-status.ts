/** What an agent reports about itself in `/v1/agent/self`. Pure. */

export interface AgentSelf {
  readonly Config: {
    readonly Datacenter: string
    readonly NodeID: string
    readonly Version: string
  }
  readonly Stats: Readonly<Record<string, Readonly<Record<string, string>> | undefined>>
  readonly DebugConfig?: Readonly<Record<string, unknown>>
}

export interface RaftServer {
  readonly id: string
  /** The address of the server port, such as `10.0.0.1:8300`. */
  readonly address: string
}

/** A server's own view of the cluster. */
export interface ServerStatus {
  readonly id: string
  readonly leads: boolean
  /** Address of the server port; empty if there is no leader. */
  readonly leaderAddress: string
  /** Changes with every write. */
  readonly index: number
  /** The term of the server's last log entry. */
  readonly lastTerm: number
  /** Whether all committed writes are in its state. */
  readonly isSettled: boolean
  /** All voting servers, including this one. */
  readonly servers: readonly RaftServer[]
}

/** Agents of both products have the same API and report a similar version, but only Consul is a Go program. */
export function isConsul({ Stats }: AgentSelf): boolean {
  return Stats['runtime']?.['version']?.startsWith('go') === true
}

/** Undefined for a client agent. */
export function serverStatusOf({ Config, Stats }: AgentSelf): ServerStatus | undefined {
  const { raft, consul } = Stats
  if (!raft || !consul) return undefined
  const { applied_index: applied = '', commit_index: commit = '', latest_configuration: servers = '' } = raft
  return {
    id: Config.NodeID,
    leads: raft['state'] === 'Leader',
    leaderAddress: consul['leader_addr'] ?? '',
    index: Number(applied),
    lastTerm: Number(raft['last_log_term']),
    isSettled: applied === commit && raft['fsm_pending'] === '0',
    servers: [...servers.matchAll(/Suffrage:Voter ID:(\S*) Address:([^\s}]+)/g)].map(
      ([, id = '', address = '']) => ({
        id,
        address,
      }),
    ),
  }
}
