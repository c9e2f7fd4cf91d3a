/** A client that reads a service or key. */
export interface Consumer {
  /** The agent that it queried. Empty if that is unknown, or in another datacenter. */
  readonly Node: string
  readonly Address: string
  /** The consumer's token. Empty without ACLs. */
  readonly AccessorID: string
  /**
   * `agent` stands for an unknown client behind an agent that does not report its consumers. `share` is a namespace
   * that has the service as a shared name, and `export` any other peer that gets it.
   */
  readonly Via: 'http' | 'stream' | 'dns' | 'watch' | 'xds' | 'agent' | 'share' | 'export'
  /** The name of the peering. Only with `share` and `export`. */
  readonly Peer?: string
  /** The namespace behind that peering, if it is in this datacenter. */
  readonly PeerNamespace?: string
  /** The service that a proxy or a gRPC library acts for. Only with `xds`. */
  readonly Caller?: string
  readonly LastSeen: string
  /** Whether the consumer has a blocking query or a stream open. */
  readonly Watching: boolean
  /** The prepared query that it used. */
  readonly Query?: string
}

export interface KeyConsumer extends Consumer {
  /** The index of the last response that it received. */
  readonly Index: number
  readonly UpToDate: boolean
  /** Set if the consumer read the key through a prefix query. */
  readonly Prefix?: string
}

export interface Consumers<T = Consumer> {
  /** The most recent first. */
  readonly consumers: readonly T[]
  /** There may be others, so an empty list does not prove that nobody reads it. */
  readonly isIncomplete: boolean
  readonly agentsUnreached: number
}
