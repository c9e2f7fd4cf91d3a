import type { Clock } from '../base/clock.ts'
import type { Logger } from '../base/logger.ts'
import type { Metrics } from '../domain/metrics.ts'
import type { Random } from '../base/random.ts'
import type { FollowMonitor } from './follow-monitor.ts'

/** The utilities that nearly every running component needs. Tests replace them. */
export interface Tools {
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
  readonly metrics: Metrics
  /** Only an agent has one. */
  readonly followMonitor?: FollowMonitor | undefined
}
