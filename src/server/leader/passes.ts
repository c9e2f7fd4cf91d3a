/**
 * Repeats a job of the leader that compares the state with what it should be. Events only say when to look. Each write is
 * derived from the state at that time, so that nothing is lost or applied in the wrong order.
 */
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import type { GossipPool, MemberEvent } from '../../gossip/index.ts'
import type { RaftServer } from '../../raft/index.ts'
import { formatLevelTopic, metadataTopic, type StateReader, type Topic } from '../../state/index.ts'
import { leaderMoved } from '../registry.ts'

export interface PassParts {
  readonly raft: Pick<RaftServer, 'onStatus'>
  readonly state: Pick<StateReader, 'watch'>
  readonly pool: Pick<GossipPool, 'onEvent'>
  readonly clock: Clock
  readonly log: Logger
}

export interface Job {
  /** Completes the warning "could not …". */
  readonly purpose: string
  /** Returns true if this change in gossip needs a pass. */
  onMember?(event: MemberEvent): boolean
  /** Two passes never overlap. A pass that rejects is repeated. */
  run(pass: Pass): Promise<void>
}

export interface Pass {
  /** False if only `onMember` has asked for this pass. */
  readonly isFull: boolean
  /** True shortly after the election, while members that gossip does not know yet may still appear. */
  isStarting(): boolean
  isStopped(): boolean
}

/** A full pass runs at this interval, regardless of events. */
export const fullPassMs = 60_000
/** About the time that gossip needs to detect a failed member. */
const memberGraceMs = 10_000
/** Delay after a failed pass. */
const retryMs = 500

/** Runs a full pass now, and whenever the Raft group, the metadata or the format level has changed. */
export function repeatPasses({ raft, state, pool, clock, log }: PassParts, job: Job): Stop {
  let requested: 'full' | 'members' | undefined
  let isRunning = false
  let isStarting = true
  let isStopped = false
  let cancelTimer: Stop = () => {}

  const schedule = (delayMs: number): void => {
    cancelTimer()
    if (!isStopped) cancelTimer = clock.after(delayMs, requestFull)
  }
  const runRequested = async (): Promise<void> => {
    isRunning = true
    // Requests come from listeners of Raft, the state and gossip, which must return before anything is written.
    await Promise.resolve()
    try {
      while (requested && !isStopped) {
        const isFull = requested === 'full'
        requested = undefined
        await job.run({ isFull, isStarting: () => isStarting, isStopped: () => isStopped })
        if (isFull) schedule(fullPassMs)
      }
    } catch (error) {
      if (!leaderMoved(error)) log.warn(`could not ${job.purpose}; retrying`, { error: String(error) })
      schedule(retryMs)
    }
    isRunning = false
  }
  const request = (kind: 'full' | 'members'): void => {
    if (requested !== 'full') requested = kind
    if (!isRunning) void runRequested()
  }
  const requestFull = (): void => request('full')

  const unsubscribe = stopAll([
    raft.onStatus(({ role, ready }) => {
      if (role === 'leader' && ready) requestFull()
    }),
    onChange(state, [metadataTopic, formatLevelTopic], requestFull),
    pool.onEvent((event) => {
      if (job.onMember?.(event)) request('members')
    }),
    clock.after(memberGraceMs, () => {
      isStarting = false
      requestFull()
    }),
  ])
  requestFull()
  return () => {
    isStopped = true
    unsubscribe()
    cancelTimer()
  }
}

/** Calls the listener after every change, while `watch` does so once. */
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
