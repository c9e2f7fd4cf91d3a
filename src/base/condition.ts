import type { conditionTable } from './condition-table.ts'

export type ConditionCode = keyof typeof conditionTable

/** A current problem on an agent, which clears automatically when its cause is gone. */
export interface Condition<Code extends ConditionCode = ConditionCode> {
  readonly code: Code
  /** Names the thing, the value and the remedy. */
  readonly message: string
  /** The nodes that it is about, if those are others than the one that raises it. */
  readonly affected?: readonly string[]
}
