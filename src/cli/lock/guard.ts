import { aborted, pause } from './pause.ts'
import type { Contest } from './contest.ts'
import type { HeldSession } from './held-session.ts'
import type { LockState } from './lock-keys.ts'

interface LockWatch {
  readonly contest: Contest
  readonly session: HeldSession
  /** How many requests in a row may fail, a second apart, before the lock counts as lost. */
  readonly retries: number
}

const retryMs = 1_000

/** Resolves when the lock is lost, or when `signal` is aborted. */
export async function untilLost(guarded: LockWatch, first: LockState, signal: AbortSignal): Promise<void> {
  await Promise.race([aborted(guarded.session.lost), watch(guarded, first, signal)])
}

async function watch(
  { contest, session, retries }: LockWatch,
  first: LockState,
  signal: AbortSignal,
): Promise<void> {
  let observed = first
  let failed = 0
  while (!signal.aborted && isHeld(contest, observed, session)) {
    try {
      observed = await contest.look({ index: failed > 0 ? undefined : observed.index, signal })
      failed = 0
    } catch {
      failed += 1
      if (failed > retries) return
      await pause(retryMs, signal)
    }
  }
}

/** If the keys were overwritten with something else, the lock is lost. */
function isHeld(contest: Contest, observed: LockState, { id }: HeldSession): boolean {
  try {
    return contest.isHeld(observed, id)
  } catch {
    return false
  }
}
