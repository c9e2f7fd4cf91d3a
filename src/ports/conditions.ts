/** How the parts of an agent report what is wrong with it. */
import type { Condition } from '../base/condition.ts'

export interface NodeCondition extends Condition {
  readonly node: string
}

/** Returns an empty list if all is well. It is called every few seconds. */
export type ConditionSource = () => readonly Condition[]

export interface ConditionSink {
  /** Shows the conditions in `info`, metrics and the web UI, and logs them unless the source does that itself. */
  add(source: ConditionSource, options?: { readonly logsItself: boolean }): void
}
