import { setTimeout as sleep } from 'node:timers/promises'

/** How long anything may take before a test calls it broken. It covers a busy machine, and the slowest retry of an agent. */
export const timeoutMs = 90_000

/** How long a fault may repeat. A single one can come from an answer that was read in the middle of a change. */
const faultMs = 3_000

/** An error that waiting does not cure. */
export class PermanentError extends Error {}

/** The error for a status other than 200. An invalid request stays invalid. */
export const statusError = (status: number, message: string): Error =>
  [400, 405, 413].includes(status) ? new PermanentError(message) : new Error(message)

const faults = [PermanentError, TypeError, ReferenceError, RangeError, SyntaxError]

/** `fetch` reports network errors as a `TypeError` with a cause. */
const isFault = (error: unknown): boolean =>
  faults.some((kind) => error instanceof kind && !(kind === TypeError && error.cause !== undefined))

/**
 * Polling must leave the processors to what is waited for. So a look that starts a program is followed by a pause of its own
 * length, and the pauses of a long wait grow. A short limit keeps them short.
 */
const pauseMs = (lookMs: number, waitedMs: number, limitMs: number): number =>
  Math.max(25, Math.min(Math.max(lookMs, Math.min(waitedMs / 5, 250)), limitMs / 40, 500))

/**
 * Repeats `look` until it returns something true, and returns that. For what can only be seen from outside a process.
 *
 * A failed assertion or request counts as "not yet". A programming error or a `PermanentError`, such as status 400 or a crashed
 * agent, fails the wait within seconds.
 */
export async function eventually<T>(
  what: string,
  look: () => Promise<T> | T,
  limitMs = timeoutMs,
): Promise<Exclude<T, false | undefined | null>> {
  const startMs = performance.now()
  let last: unknown
  let faultSinceMs: number | undefined
  for (let lookedMs = startMs; lookedMs < startMs + limitMs; lookedMs = performance.now()) {
    try {
      const seen = await look()
      if (seen) return seen as Exclude<T, false | undefined | null>
      last = seen
    } catch (error) {
      last = error
    }
    faultSinceMs = isFault(last) ? (faultSinceMs ?? performance.now()) : undefined
    if (faultSinceMs !== undefined && lookedMs > faultSinceMs + faultMs)
      throw new Error(`cannot wait until ${what}: ${String(last)}`, { cause: last })
    await sleep(pauseMs(performance.now() - lookedMs, lookedMs - startMs, limitMs))
  }
  throw new Error(`not seen within ${limitMs} ms: ${what}; last: ${String(last)}`, { cause: last })
}
