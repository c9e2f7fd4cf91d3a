/** Everything that reads bytes from outside. To have a new reader tried, add it here. */
import { apiTargets } from './api-targets.ts'
import { certificateTargets } from './certificate-targets.ts'
import { conditionTargets } from './condition-targets.ts'
import { consulTargets } from './consul-targets.ts'
import { consumerTargets } from './consumer-targets.ts'
import { gossipTargets } from './gossip-targets.ts'
import { keyPlanTargets } from './key-plan-targets.ts'
import { peeringTargets } from './peering-targets.ts'
import { xdsTargets } from './xds-targets.ts'

export interface Target {
  readonly name: string
  /** Real ones: changed a little, they reach deeper than noise. */
  readonly samples: readonly Buffer[]
  /**
   * Gives what takes one input after the other, and may need a moment for each. It must neither throw, nor hang, nor
   * keep what it was given.
   */
  open(): (input: Buffer) => unknown
}

export const targets: readonly Target[] = [
  ...gossipTargets,
  ...apiTargets,
  ...conditionTargets,
  ...consulTargets,
  ...consumerTargets,
  ...certificateTargets,
  ...keyPlanTargets,
  ...peeringTargets,
  ...xdsTargets,
]
