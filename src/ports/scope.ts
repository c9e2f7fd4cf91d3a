import type { Consistency } from './registry.ts'

/** Whose data a request is about, and how old its answer may be. Each agent reads this once, beside the route. */
export interface RequestScope {
  /** From `?dc`. Undefined means the datacenter of the agent. */
  readonly datacenter: string | undefined
  readonly peer: string | undefined
  /** From `?consistent`, `?stale`, `?max_stale` or `?leader`. Undefined leaves it to `?cached` and the settings. */
  readonly consistency: Consistency | undefined
  readonly isCached: boolean
  /** From `?max_stale`. Infinity without it. */
  readonly maxStaleMs: number
  /** From `Cache-Control`, which only counts with `?cached`. Infinity without it, and 0 for "ask the leader". */
  readonly maxAgeMs: number
  /** Extends `maxAgeMs` while there is no leader. */
  readonly staleIfErrorMs: number
  /** Why a read must be refused with status 400. Writes ignore it. */
  readonly refusal: string | undefined
}
