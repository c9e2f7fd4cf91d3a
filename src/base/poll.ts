import type { Clock } from './clock.ts'
import type { Stop } from './stop.ts'

/** Calls `run` again `intervalMs` after each call has ended, so calls never overlap. */
export function poll(
  clock: Pick<Clock, 'after'>,
  intervalMs: number,
  run: () => Promise<void>,
  firstDelayMs = intervalMs,
): Stop {
  let isStopped = false
  const next = (): void =>
    void run().then(() => {
      if (!isStopped) cancel = clock.after(intervalMs, next)
    })
  let cancel = clock.after(firstDelayMs, next)
  return () => {
    isStopped = true
    cancel()
  }
}
