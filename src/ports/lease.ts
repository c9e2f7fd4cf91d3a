/** Permission for an HTTP thread to cache a response and serve it again. `src/api/http/threads/DESIGN.md` has the rules. */
import type { Query, StateReader } from '../state/reader.ts'

/** A lease accompanies a read, and is granted if `cover` is called and `end` is not. Later identical reads then bypass all layers. */
export interface Lease {
  /** The response depends only on this query and the caller's permissions. Call this in the turn that runs the query. */
  cover(terms: LeaseTerms): void
  /** Revokes the lease. For components that must see each read before it is answered. */
  end(): void
  /** For components that count or record reads. `record` is called shortly after each read that was served from the cache. */
  onRepeat(record: (repeat: Repeat) => void): void
}

export interface LeaseTerms {
  readonly query: Query<unknown>
  /** The store that the query reads, unless it is that of `default`. */
  readonly store?: Pick<StateReader, 'watch'>
  /** Otherwise each read waits for a barrier. */
  readonly isStale: boolean
  /** Undefined if ACLs are disabled. */
  readonly accessorId: string | undefined
  /** When the token expires, by the wall clock. */
  readonly expiresAtMs: number | undefined
}

export interface Repeat {
  readonly caller: { readonly remoteAddress?: string | undefined; readonly remotePort?: number | undefined }
  readonly status: number
  readonly tookMs: number
}
