/** The server part of an agent, as seen by the components that every agent has. */

/** The gossip pool of the datacenter. */
export interface Tagged {
  self(): { readonly status: string; readonly tags: Readonly<Record<string, string>> }
  setTags(tags: Readonly<Record<string, string>>): void
}

export interface LanPool extends Tagged {
  members(): readonly { readonly name: string; readonly host: string; readonly port: number }[]
  join(addresses: readonly string[]): Promise<number>
}

export interface OwnServer {
  /** ID of the cluster whose data this server stores; undefined for a new one. */
  clusterId(): string | undefined
  /** False until this server has been in a Raft group. */
  hasState(): boolean
  status(): ServerStatus
  /** Calls the listener whenever another server, or this one, has become the leader. */
  onNewLeader(listener: () => void): void
  /**
   * Calls the listener at each change of role, term or leader, and when the state is withheld. The returned function removes the
   * listener.
   */
  onChange(listener: () => void): () => void
  /** `bytes` is `Infinity` if there is no quota. */
  quota(): { readonly usedBytes: number; readonly bytes: number }
  /** Call before an operator's `leave`. Without `force`, rejects unless the cluster can continue without this server. */
  prepareLeave(pool: LanPool, force: boolean): Promise<void>
  /** Call after a signal. Waits for a successor or a removal that is under way. True if this server may leave. */
  prepareStop(pool: LanPool, leaves: boolean): Promise<boolean>
  /** Call before this agent leaves the pool: transfers leadership to another server, if there is one. */
  resign(): Promise<void>
  /** Call after it left: resolves when the group no longer includes this server, or after `limitMs`. */
  removed(limitMs: number): Promise<void>
}

export interface ServerStatus {
  readonly role: 'Leader' | 'Follower' | 'Candidate'
  readonly hasLeader: boolean
  /** `host:port` of the leader. */
  readonly leaderAddress: string | undefined
  /** The age of the state; undefined if no leader has confirmed it since the start. */
  readonly sinceLeaderMs: number | undefined
  /** The voters besides this server. */
  readonly peers: number
  /** The Raft group, with this server. */
  readonly servers: readonly { readonly id: string; readonly address: string; readonly voter: boolean }[]
  readonly term: number
  readonly applied: number
  readonly commit: number
  readonly lastIndex: number
  readonly lastTerm: number
  /** The format level of the cluster. */
  readonly formatLevel: number
}

/** The backup that a new cluster starts from. */
export interface SnapshotPaths {
  readonly file: string
  /** Undefined unless the backup is encrypted. */
  readonly keyFile: string | undefined
}

export interface SnapshotFile {
  /** The state in our format. It fails at its end if a checksum is wrong. */
  readonly content: AsyncIterable<Buffer>
  /** Undefined if the archive does not record it. */
  readonly savedAtMs: number | undefined
  /** Identifies the saved state, however it is encrypted. Call it when `content` was read. */
  digest(): string
  /** A description of the Consul records that `content` omits; empty if there are none. */
  omitted(): string
}

export type SnapshotFileReader = <T>(
  paths: SnapshotPaths,
  read: (snapshot: SnapshotFile) => Promise<T>,
) => Promise<T>
