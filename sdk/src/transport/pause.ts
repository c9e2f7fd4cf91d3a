import { setTimeout as sleep } from 'node:timers/promises'

/** Rejects with the reason of `signal` when it is aborted. */
export async function pause(ms: number, signal?: AbortSignal, unref = false): Promise<void> {
  await sleep(ms, undefined, { ref: !unref, ...(signal && { signal }) }).catch((error: unknown) => {
    signal?.throwIfAborted()
    throw error
  })
}

/** Up to 50 ms, 100 ms, 200 ms and so on, at most 2 s. Jitter keeps clients from all retrying together. */
export function backoff(attempt: number): number {
  return Math.min(2_000, 50 * 2 ** Math.min(attempt, 10)) * (0.5 + Math.random() / 2)
}

/** Settles like `promise`, or rejects with the reason of `signal` when it is aborted first. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (!signal) return promise
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason as Error)
    if (signal.aborted) abort()
    signal.addEventListener('abort', abort, { once: true })
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort))
  })
}
