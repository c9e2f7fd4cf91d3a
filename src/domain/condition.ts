import type { conditionTable } from './condition-table.ts'

export type ConditionCode = keyof typeof conditionTable

/** A current problem on an agent, which clears automatically when its cause is gone. */
export interface Condition<Code extends ConditionCode = ConditionCode> {
  readonly code: Code
  /** Names the affected resource, the value and the remedy. */
  readonly message: string
  /** The affected nodes, if they differ from the node that raises the condition. */
  readonly affected?: readonly string[]
  /** Replaces `affected` in reports to the leader. */
  readonly affectedCount?: number
  /** Absent in `default`. The message names it too. */
  readonly namespace?: string
  /** The peering that it concerns. The message names it too. A code has a peer either always or never. */
  readonly peer?: string
  /** Only if the condition stands for the same one in several namespaces. */
  readonly namespaceCount?: number
  /** Those of its namespaces that get an alert of their own. `default` and any others share the alert of the code. */
  readonly parts?: readonly ConditionPart[]
  /** Only after merging: the peerings that the condition stands for. Each gets an alert of its own. */
  readonly peers?: readonly PeerPart[]
}

/** A condition as one namespace has it. */
export interface ConditionPart extends Pick<Condition, 'message' | 'affected' | 'affectedCount'> {
  readonly namespace: string
}

/** A condition as one peering has it. */
export interface PeerPart extends Pick<Condition, 'message' | 'namespace'> {
  readonly peer: string
}

/** A condition of a single namespace is its own only part. */
export function partsOf({ parts, namespace, ...rest }: Condition): readonly ConditionPart[] {
  return parts ?? (namespace === undefined ? [] : [{ ...rest, namespace }])
}
