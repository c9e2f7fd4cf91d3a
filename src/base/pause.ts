import type { Cancellation } from './cancellation.ts'
import type { Clock } from './clock.ts'

/** Resolves after `delayMs`, which may be `Infinity`, or early if the work is cancelled. */
export function pause(
  clock: Pick<Clock, 'after'>,
  delayMs: number,
  cancellation: Cancellation,
): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      forget()
      resolve()
    }
    const cancel = delayMs === Infinity ? undefined : clock.after(delayMs, end)
    const forget = cancellation.onCancel(() => {
      cancel?.()
      resolve()
    })
  })
}
