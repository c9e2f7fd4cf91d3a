/** Tasks of the leader that also follow gossip and the Raft group. */
import type { Clock } from '../../base/clock.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import type { GossipPool, MemberEvent } from '../../gossip/index.ts'
import type { RaftServer } from '../../raft/index.ts'
import { metadataTopic, type StateReader, type Topic } from '../../state/index.ts'
import type { LeaderTask } from './task-loop.ts'

export interface PassParts {
  readonly raft: Pick<RaftServer, 'onStatus'>
  readonly state: Pick<StateReader, 'watch'>
  readonly pool: Pick<GossipPool, 'onEvent'>
  readonly clock: Clock
}

export interface Job {
  /** Completes the warning "could not …". */
  readonly purpose: string
  /** Runs when the task starts. `wake` requests a pass. */
  start?(wake: () => void): Stop
  /** Returns true if this change in gossip needs a pass. */
  onMember?(event: MemberEvent): boolean
  /** Two passes never overlap. A pass that rejects is retried. */
  run(pass: Pass): Promise<void>
}

export interface Pass {
  /** False if only the job or a new format level requested this pass. */
  readonly isFull: boolean
  /** True shortly after the election, while members that gossip does not know yet may still appear. */
  isStarting(): boolean
  isStopped(): boolean
}

/** A full pass runs at this interval, regardless of events. */
export const fullPassMs = 60_000
/** About the time that gossip needs to detect a failed member. */
const memberGraceMs = 10_000

/** Runs a full pass at first, and whenever the Raft group or the metadata has changed. */
export function inPasses({ raft, state, pool, clock }: PassParts, job: Job): LeaderTask {
  let fullAtMs = -Infinity
  let isStarting = true
  return {
    purpose: job.purpose,
    start(wake) {
      const requestFull = (): void => {
        fullAtMs = -Infinity
        wake()
      }
      return stopAll([
        ...(job.start ? [job.start(wake)] : []),
        raft.onStatus(({ role, ready }) => {
          if (role === 'leader' && ready) requestFull()
        }),
        onChange(state, [metadataTopic], requestFull),
        pool.onEvent((event) => {
          if (job.onMember?.(event)) wake()
        }),
        clock.after(memberGraceMs, () => {
          isStarting = false
          requestFull()
        }),
      ])
    },
    async run(leading) {
      const isFull = clock.nowMs() >= fullAtMs
      if (isFull) fullAtMs = clock.nowMs() + fullPassMs
      try {
        await job.run({ isFull, isStarting: () => isStarting, isStopped: () => leading.cancelled })
      } catch (error) {
        fullAtMs = -Infinity
        throw error
      }
      return Math.max(0, fullAtMs - clock.nowMs())
    },
  }
}

/** Calls the listener after every change, whereas `watch` fires only once. */
export function onChange(
  state: Pick<StateReader, 'watch'>,
  topics: readonly Topic[],
  listener: () => void,
): Stop {
  const watch = (): Stop =>
    state.watch(topics, () => {
      unwatch = watch()
      listener()
    })
  let unwatch = watch()
  return () => unwatch()
}
