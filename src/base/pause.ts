import type { Cancellation } from './cancellation.ts'
import type { Clock } from './clock.ts'

/** Resolves after `delayMs`, or early if the work is cancelled. */
export function pause(
  clock: Pick<Clock, 'after'>,
  delayMs: number,
  cancellation: Cancellation,
): Promise<void> {
  return new Promise((resolve) => {
    const cancel = clock.after(delayMs, () => {
      forget()
      resolve()
    })
    const forget = cancellation.onCancel(() => {
      cancel()
      resolve()
    })
  })
}
