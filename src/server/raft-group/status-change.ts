import type { Clock } from '../../base/clock.ts'
import type { RaftServer } from '../../raft/index.ts'

interface Sources {
  readonly raft: RaftServer
  readonly clock: Clock
}

interface Awaited {
  readonly limitMs: number
  /** The status to wait for; by default any change. */
  readonly to?: () => boolean
}

/** Resolves when Raft reports a change of its status, or after `limitMs`. */
export function statusChange({ raft, clock }: Sources, { limitMs, to = () => true }: Awaited): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      forget()
      cancelTimer()
      resolve()
    }
    const forget = raft.onStatus(() => to() && done())
    const cancelTimer = clock.after(limitMs, done)
  })
}
