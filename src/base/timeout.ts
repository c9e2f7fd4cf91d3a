import type { Clock } from './clock.ts'

/** Resolves like `work`, or with undefined if that takes longer than `timeoutMs`. The work is not cancelled. */
export function withTimeout<T>(clock: Clock, timeoutMs: number, work: Promise<T>): Promise<T | undefined> {
  const late = Promise.withResolvers<undefined>()
  const cancelTimer = clock.after(timeoutMs, () => late.resolve(undefined))
  return Promise.race([work, late.promise]).finally(cancelTimer)
}
