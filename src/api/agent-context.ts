import type { EventFeed } from '../ports/events.ts'
import type { Membership } from '../ports/membership.ts'
import type { MetricReport } from '../ports/metrics.ts'
import type { AgentSelf } from '../ports/self.ts'
import type { LocalAgent, ServiceOwner } from '../ports/local-services.ts'
import type { Clock } from '../base/clock.ts'
import type { LogFeed } from '../base/logger.ts'

/** What the handlers of this agent's own endpoints use. */
export interface AgentContext {
  readonly self: AgentSelf
  readonly membership: Membership
  /** The servers of all datacenters; undefined if this agent is not in the WAN pool. */
  readonly wan: Membership | undefined
  readonly local: LocalAgent
  readonly events: EventFeed
  readonly clock: Clock
  readonly logFeed: LogFeed
  readonly telemetry: {
    report(): MetricReport
    /** Whether the configuration enables the Prometheus format. */
    readonly prometheus: boolean
  }
}

/** What the handlers of single services and checks use. */
export interface OwnerContext {
  readonly self: Pick<AgentSelf, 'nodeName' | 'datacenter'>
  readonly local: ServiceOwner
  readonly clock: Clock
}
