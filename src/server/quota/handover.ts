/** A leader whose disk lacks space lets a server with more room lead, before it has to give up. */
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { Stop } from '../../base/stop.ts'
import type { ServerDirectory } from '../../agent/membership/server-directory.ts'
import { lacksSpace } from '../../agent/membership/tags.ts'
import type { GroupOperator } from '../../ports/operator.ts'
import { successorOf } from './capacity.ts'

const lookEveryMs = 1_000
/** Between two attempts of this server, because each one delays writes. */
const pauseMs = 30_000

interface HandoverParts {
  readonly nodeId: string
  readonly operator: Pick<GroupOperator, 'health' | 'transferLeadership'>
  readonly servers: Pick<ServerDirectory, 'byId'>
  readonly clock: Clock
  readonly log: Logger
}

/** Returns the leader's task. The pause lasts across its terms. */
export function handoverTask({ nodeId, operator, servers, clock, log }: HandoverParts): () => Stop {
  let notBeforeMs = -Infinity

  const handOver = async (): Promise<void> => {
    const own = servers.byId(nodeId)?.capacity
    if (!lacksSpace(own) || clock.nowMs() < notBeforeMs) return
    const healthy = operator.health().servers.filter((server) => server.voter && server.healthy)
    const successor = successorOf(
      own,
      healthy.flatMap(({ id }) => servers.byId(id) ?? []),
    )
    if (!successor) return
    notBeforeMs = clock.nowMs() + pauseMs
    log.warn('handing over the leadership, because the disk of this server lacks space', {
      to: successor.node,
    })
    await operator.transferLeadership(successor.id)
  }

  return () => {
    const look = (): void => {
      cancel = clock.after(lookEveryMs, look)
      handOver().catch((error: Error) =>
        log.warn('could not hand over the leadership', { reason: error.message }),
      )
    }
    let cancel = clock.after(lookEveryMs, look)
    return () => cancel()
  }
}
