import type { Consistency } from './registry.ts'

/** Whose data a request is about, and how stale the response may be. Each agent parses this once, along with the route. */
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
  /** Why a read must be rejected with status 400. Writes ignore it. */
  readonly refusal: string | undefined
}

/**
 * The age of a copy of the state that nobody has confirmed at a known time. A year exceeds every `max_stale` that is
 * meant as a limit, but not the default of DNS, which must keep answering.
 */
export const unknownAgeMs = 365 * 86_400_000
