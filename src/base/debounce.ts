import type { Clock } from './clock.ts'

/** Debounces a state. The returned function returns its argument once that has been unchanged for `delayMs`. */
export function debounce<T>(
  clock: Pick<Clock, 'nowMs'>,
  delayMs: number,
): (value: T | undefined) => T | undefined {
  let last: T | undefined
  let sinceMs = 0
  return (value) => {
    if (value !== last) [last, sinceMs] = [value, clock.nowMs()]
    return clock.nowMs() >= sinceMs + delayMs ? value : undefined
  }
}
