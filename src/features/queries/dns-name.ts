import { parseDurationMs } from '../../base/duration.ts'
import type { DeclaredName } from '../../dns/declared-name.ts'

interface ResultJson {
  readonly Nodes: unknown
  readonly DNS: { readonly TTL: string }
  readonly Datacenter: string
  readonly Failovers: number
  readonly IsOrdered: boolean
  readonly IsForCaller: boolean
}

/** `NAME.query.consul`, by name or id. */
export const queryName: DeclaredName = {
  label: 'query',
  path: (name) => `/v1/internal/query/${encodeURIComponent(name)}`,
  decode(json) {
    const { Nodes, DNS, Datacenter, Failovers, IsOrdered, IsForCaller } = json as ResultJson
    const ttlMs = parseDurationMs(DNS.TTL)
    return {
      rows: Nodes,
      ttl: ttlMs === undefined ? undefined : Math.floor(ttlMs / 1_000),
      datacenter: Datacenter,
      isForeign: Failovers > 0,
      isOrdered: IsOrdered,
      isForCaller: IsForCaller,
    }
  },
}
