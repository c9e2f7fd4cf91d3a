import type { LockKeys, LockState } from './lock-keys.ts'

/** A lock that a limited number of sessions can hold at a time. */
export interface Contest {
  /** What happens to the keys of a holder whose session ends before it releases the lock. */
  readonly behavior: 'release' | 'delete'
  /** Printed with `-verbose`. */
  readonly title: string
  /**
   * Resolves with false, or rejects, when `signal` is aborted. `waiting` must include `signal`. It only ends a wait for other holders, so a
   * free lock is still acquired. Throws a `CliError` if the keys are in use for something else.
   */
  acquire(session: string, signal: AbortSignal, waiting?: AbortSignal): Promise<boolean>
  /** Reads the keys that record who holds the lock. */
  look(options: NonNullable<Parameters<LockKeys['read']>[1]>): Promise<LockState>
  isHeld(observed: LockState, session: string): boolean
  /**
   * A fencing token: greater than that of every earlier holder, for the protected resource to check. Only defined for locks with a single
   * holder.
   */
  fencingTokenIn(observed: LockState): number | undefined
  release(session: string): Promise<void>
  /** Deletes the remaining keys of the lock; false if others use it. */
  cleanUp(): Promise<boolean>
}

/**
 * Delay before trying a free lock again after a failure: its last holder failed, and the lock delay has not passed.
 */
export const retryMs = 1_000
