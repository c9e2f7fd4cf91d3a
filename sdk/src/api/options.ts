import type { QueryParameters } from '../transport/request.ts'

/** Options that every request accepts. */
export interface RequestOptions {
  /** Defaults to the client's setting. */
  readonly datacenter?: string | undefined
  /** Defaults to the client's setting. */
  readonly namespace?: string | undefined
  /** Defaults to the client's setting. */
  readonly token?: string | undefined
  readonly signal?: AbortSignal | undefined
  readonly timeoutMs?: number | undefined
  /** Do not keep the process running for this request alone. */
  readonly unref?: boolean | undefined
  /** Called for each warning of a successful write, such as a config entry write. Not in Consul. */
  readonly onWarning?: ((warning: string) => void) | undefined
  /** Further parameters, named as in the URL, such as `{ partition: 'team' }` for Consul Enterprise. */
  readonly query?: QueryParameters | undefined
}

export interface ReadOptions extends RequestOptions {
  /**
   * `stale`: any server responds, even without a leader, and the data may be slightly out of date. `consistent`: the leader confirms the
   * response, which is Proconsul's default.
   */
  readonly consistency?: 'stale' | 'consistent' | undefined
  /**
   * Reads the services that this peer exports, instead of the local ones. Only `health.service`, the lookups built on it, and
   * `catalog.service`, `services` and `node` take it. Proconsul rejects it elsewhere, but Consul may return local data.
   */
  readonly peer?: string | undefined
  /** Selects rows, such as `Service.Meta.version == "2"`. */
  readonly filter?: string | undefined
  /** Wait until the data has changed since this index, which `reply()` returns. */
  readonly index?: number | undefined
  /** How long to wait for a change. Default: 5 min. */
  readonly waitMs?: number | undefined
}

/** Converts `options` to query parameters. */
export function parametersOf(options: ReadOptions): QueryParameters {
  const { datacenter, namespace, consistency, peer, filter, index, waitMs } = options
  return {
    ...(datacenter !== undefined && { dc: datacenter }),
    ...(namespace && { ns: namespace }),
    ...(consistency && { [consistency]: true }),
    peer,
    filter,
    index,
    ...(waitMs !== undefined && { wait: `${Math.ceil(waitMs)}ms` }),
    ...options.query,
  }
}
