/** Runs on the leader: writes a log entry when a timeline is due, because the state machine has no clock of its own. */
import type { Registry } from '../../ports/registry.ts'
import type { LeaderTask } from '../../server/leader/task-loop.ts'
import { historyTimelines } from './tables.ts'

/** Timelines change with most log entries, so the task polls instead of watching their topic. */
const reviewEveryMs = 1_000

export function reviewWhenDue(
  registry: Pick<Registry, 'state' | 'write' | 'nowMs' | 'isClockTrusted'>,
): LeaderTask {
  return {
    purpose: 'update service states',
    async run() {
      const now = Math.floor(registry.nowMs() / 1_000)
      if (registry.state.store(historyTimelines).current().due(now).length > 0 && registry.isClockTrusted())
        await registry.write({ type: 'review-health' })
      return reviewEveryMs
    },
  }
}
