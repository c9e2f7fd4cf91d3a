import type { conditionTable } from './condition-table.ts'

export type ConditionCode = keyof typeof conditionTable

/** Something that is wrong with an agent now, and ends by itself when its cause does. */
export interface Condition<Code extends ConditionCode = ConditionCode> {
  readonly code: Code
  /** Names the thing, the value and the remedy. */
  readonly message: string
  /** The nodes that it is about, if those are others than the one that raises it. */
  readonly affected?: readonly string[]
}
