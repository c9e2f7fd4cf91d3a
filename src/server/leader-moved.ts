import { isFailure } from '../base/failure.ts'

/** True if a write was rejected only because another server is the leader now. */
export function leaderMoved(error: unknown): boolean {
  return isFailure(error, 'raft.not-leader') || isFailure(error, 'raft.no-leader')
}
