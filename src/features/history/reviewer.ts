/** On the leader: writes a log entry when a timeline is due, because no time passes in the state. */
import type { Stop } from '../../base/stop.ts'
import { leaderMoved } from '../../server/registry.ts'
import type { ServerPorts } from '../feature.ts'
import { historyTimelines } from './tables.ts'

export const reviewEveryMs = 1_000

export function reviewWhenDue({
  registry,
  tools: { clock, log },
}: Pick<ServerPorts, 'registry' | 'tools'>): Stop {
  let isStopped = false
  let isFailing = false
  const look = async (): Promise<void> => {
    const now = Math.floor(registry.nowMs() / 1_000)
    try {
      if (registry.state.store(historyTimelines).current().due(now).length > 0)
        await registry.write({ type: 'review-health' })
      isFailing = false
    } catch (error) {
      if (!isStopped && !isFailing && !leaderMoved(error))
        log.warn('could not update the states of services; retrying', { error: String(error) })
      isFailing = true
    }
    if (!isStopped) cancelTimer = clock.after(reviewEveryMs, () => void look())
  }
  let cancelTimer = clock.after(reviewEveryMs, () => void look())
  return () => {
    isStopped = true
    cancelTimer()
  }
}
