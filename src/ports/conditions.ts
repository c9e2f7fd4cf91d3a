/** How an agent's components report their problems. */
import type { Severity } from '../domain/condition-table.ts'
import type { Condition, ConditionCode } from '../domain/condition.ts'

export interface NodeCondition extends Condition {
  readonly node: string
}

/** Returns an empty list if all is well. It is called every few seconds. */
export type ConditionSource = () => readonly Condition[]

export interface ConditionSink {
  /** Shows the conditions in `info` and metrics, reports them to the leader, and logs them unless the source does that itself. */
  add(source: ConditionSource, options?: { readonly logsItself: boolean }): void
}

export interface Reporter {
  readonly id: string
  readonly node: string
}

/** The alive nodes that have reported one code. */
export interface ConditionGroup {
  readonly code: ConditionCode
  readonly severity: Severity
  /** Sorted by name. */
  readonly nodes: readonly (Omit<NodeCondition, 'code'> & { readonly isServer: boolean })[]
}

/** The lasting conditions of all agents of the datacenter, which only the leader knows. */
export interface ReportedConditions {
  /** Throws `raft.not-leader` or `link.busy`. */
  accept(reporter: Reporter, conditions: readonly Condition[]): void
  /** Sorted by code. Empty unless this server leads. */
  groups(): readonly ConditionGroup[]
  /**
   * Whether this server has led long enough to hear from all agents. Until then, a missing code does not mean that it has cleared. With a
   * `code`, also whether the agents that have reported it and then stopped or restarted have had the time to report it again.
   */
  isComplete(code?: string): boolean
}
