/** A leader that is unfit to lead transfers leadership only to a healthy voter that is fit, so leadership cannot go in circles. */
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { Stop } from '../../base/stop.ts'
import type { ServerDirectory } from '../../agent/membership/server-directory.ts'
import { lacksSpace, type ServerMember } from '../../agent/membership/tags.ts'
import type { GroupOperator } from '../../ports/operator.ts'
import type { ClockCheck } from '../raft-group/clock-check.ts'
import type { GossipRepair } from '../raft-group/gossip-repair.ts'
import { successorOf } from './capacity.ts'

const lookEveryMs = 1_000
/** The minimum time between this server's attempts, because each one delays writes. */
const pauseMs = 30_000

interface HandoverParts {
  readonly nodeId: string
  readonly operator: Pick<GroupOperator, 'health' | 'transferLeadership'>
  readonly servers: Pick<ServerDirectory, 'byId'>
  readonly clocks: Pick<ClockCheck, 'isWrong'>
  readonly gossip: Pick<GossipRepair, 'takeHandover'>
  readonly clock: Clock
  readonly log: Logger
}

interface Handover {
  readonly reason: string
  /** The successor. If undefined, Raft chooses one. */
  readonly to?: ServerMember
}

/** Returns the leader task. The pause between attempts carries over from one term to the next. */
export function handoverTask(parts: HandoverParts): () => Stop {
  const { nodeId, operator, servers, clocks, gossip, clock, log } = parts
  let notBeforeMs = -Infinity

  const reasonAgainst = ({ id, capacity }: ServerMember): string | undefined => {
    if (lacksSpace(capacity)) return 'this server lacks space for the state'
    return clocks.isWrong(id) ? "this server's clock is wrong" : undefined
  }

  const due = (): Handover | undefined => {
    // Such a leader cannot judge the others.
    if (gossip.takeHandover()) return { reason: "most voters are missing from this server's gossip pool" }
    const own = servers.byId(nodeId)
    const reason = own && reasonAgainst(own)
    if (!reason) return undefined
    const healthy = operator.health().servers.filter((server) => server.voter && server.healthy)
    const fit = healthy
      .flatMap(({ id }) => servers.byId(id) ?? [])
      .filter((each) => !each.stopping && !reasonAgainst(each))
    const to = successorOf(own.capacity, fit)
    return to && { reason, to }
  }

  const handOver = async (): Promise<void> => {
    const handover = clock.nowMs() < notBeforeMs ? undefined : due()
    if (!handover) return
    const { reason, to } = handover
    notBeforeMs = clock.nowMs() + pauseMs
    log.warn(`transferring leadership because ${reason}`, to && { to: to.node })
    await operator.transferLeadership(to?.id)
  }

  return () => {
    const look = (): void => {
      cancel = clock.after(lookEveryMs, look)
      handOver().catch((error: Error) => log.warn('could not transfer leadership', { reason: error.message }))
    }
    let cancel = clock.after(lookEveryMs, look)
    return () => cancel()
  }
}
