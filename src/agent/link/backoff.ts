import { exponentialBackoff } from '../../base/backoff.ts'

/**
 * The number of failed attempts that are retried immediately, so that a short interruption causes no delay.
 */
const freeAttempts = 3
const delayMs = exponentialBackoff({ min: 100, max: 2_000, jitter: 1 })
/**
 * A refused connection costs the server nothing. The pause only spreads out the callers that reconnect once
 * it is back.
 */
const refusedDelayMs = exponentialBackoff({ min: 100, max: 500, jitter: 1 })
/** Failures that are further apart are unrelated. */
const forgetMs = 60_000

interface Failures {
  readonly count: number
  readonly retryAtMs: number
  readonly isRefused: boolean
}

/**
 * Exponential backoff with jitter between connection attempts, so that thousands of agents do not retry in
 * lockstep.
 */
export class Backoff {
  readonly #failures = new Map<string, Failures>()
  readonly #nowMs: () => number
  readonly #random: () => number

  constructor(nowMs: () => number = () => performance.now(), random: () => number = Math.random) {
    this.#nowMs = nowMs
    this.#random = random
  }

  isDue(target: string): boolean {
    return this.#nowMs() >= (this.#failures.get(target)?.retryAtMs ?? -Infinity)
  }

  wasRefused(target: string): boolean {
    return this.#failures.get(target)?.isRefused ?? false
  }

  failed(target: string, { isRefused }: { readonly isRefused: boolean }): void {
    const nowMs = this.#nowMs()
    for (const [each, { retryAtMs }] of this.#failures) {
      if (nowMs > retryAtMs + forgetMs) this.#failures.delete(each)
    }
    const count = (this.#failures.get(target)?.count ?? 0) + 1
    const delayAfter = isRefused ? refusedDelayMs : delayMs
    const pauseMs = count <= freeAttempts ? 0 : delayAfter(count - freeAttempts, { next: this.#random })
    this.#failures.set(target, { count, retryAtMs: nowMs + pauseMs, isRefused })
  }

  clear(): void {
    this.#failures.clear()
  }

  succeeded(target: string): void {
    this.#failures.delete(target)
  }
}
