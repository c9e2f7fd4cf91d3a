import { parseDurationMs } from '../../base/duration.ts'
import type { DeclaredName } from '../../dns/declared-name.ts'

interface ResultJson {
  readonly Nodes: unknown
  readonly DNS: { readonly TTL: string }
  readonly Datacenter: string
  readonly PeerName?: string
  readonly Failovers: number
  /** The failover found nothing, and the rows are the protected instances of the query's datacenter. */
  readonly IsFallback?: boolean
  readonly IsOrdered: boolean
  readonly IsForCaller: boolean
}

/** `NAME.query.consul`, by name or id. */
export const queryName: DeclaredName = {
  label: 'query',
  path: (name) => `/v1/internal/query/${encodeURIComponent(name)}`,
  decode(json) {
    const { Nodes, DNS, Datacenter, PeerName, Failovers, IsFallback, IsOrdered, IsForCaller } =
      json as ResultJson
    const ttlMs = parseDurationMs(DNS.TTL)
    return {
      rows: Nodes,
      ttl: ttlMs === undefined ? undefined : Math.floor(ttlMs / 1_000),
      datacenter: Datacenter,
      isForeign: Failovers > 0 && !IsFallback && !PeerName,
      isOrdered: IsOrdered,
      isForCaller: IsForCaller,
    }
  },
}
