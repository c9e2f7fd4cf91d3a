/**
 * The names `NAME.LABEL.consul` of a feature. They may also contain a datacenter, or have the form of RFC 2782. Every agent, a
 * server too, follows the path with its DNS token, so the route of the path decides about permissions.
 */
export interface DeclaredName {
  /** In lower case. */
  readonly label: string
  /**
   * Returns the path of a blocking query for `NAME`. DNS adds `dc` for another datacenter, and `caller` with the address
   * of the client if the result says `isForCaller`. Status 403 and 404 mean that the name does not exist.
   */
  path(name: string): string
  /** Reads the JSON of a reply with status 200. */
  decode(json: unknown): DeclaredResult
}

export interface DeclaredResult {
  /** A JSON list as in `/v1/health/service/:name`. DNS returns all rows, unless `isLikeService`. */
  readonly rows: unknown
  /** In seconds. If undefined, the TTL of the service applies. */
  readonly ttl: number | undefined
  /** The datacenter of the instances, if it may differ from the one in the name. */
  readonly datacenter?: string | undefined
  /** DNS returns only the healthy rows, with the TTL of the service `NAME`. Without rows, it reads the name as `TAG.NAME`. */
  readonly isLikeService?: boolean
  /** Replaces the rows: one IP address, which is only valid in its own datacenter. Empty if the name has none. */
  readonly localAddress?: string
  /** Whether the server took the instances from another datacenter, so that their WAN addresses apply. */
  readonly isForeign: boolean
  /** Whether DNS keeps the order of the rows. */
  readonly isOrdered: boolean
  /** Whether the result depends on the caller's address. */
  readonly isForCaller: boolean
}
