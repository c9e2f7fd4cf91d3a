/** Whether to try again after a failure, and when. */
import { setTimeout as sleep } from 'node:timers/promises'
import { exponentialBackoff } from '../../base/backoff.ts'
import { TransientCliError, CliError } from '../cli-error.ts'

const retryDelayMs = exponentialBackoff({ min: 1_000, max: 10_000 })
/**
 * The limit for consecutive rejections, about five minutes. At startup, a rejection indicates a mistake in the command. Later it may be
 * transient: after an election, for example, Consul briefly does not recognize tokens.
 */
const rejectionsMax = 30

/** A namespace listener never accepts a restore, so the command has the wrong port. */
export const isWrongPort = (error: unknown): boolean =>
  error instanceof CliError && error.errorCode === 'namespace.not-served'

interface Limits {
  readonly attemptsMax?: number | undefined
  /** This many rejections at startup indicate a mistake in the command. */
  readonly firstRejectionsMax?: number
}

export class RetryPolicy {
  readonly #attemptsMax: number
  readonly #firstRejectionsMax: number
  #failures = 0
  #rejections = 0
  #hasSucceeded = false

  constructor({ attemptsMax = Infinity, firstRejectionsMax = 1 }: Limits = {}) {
    this.#attemptsMax = attemptsMax
    this.#firstRejectionsMax = firstRejectionsMax
  }

  succeeded(): void {
    this.#hasSucceeded = true
    this.#failures = 0
    this.#rejections = 0
  }

  /** Throws the error if trying again is pointless. */
  backoffMsAfter(error: unknown): number {
    if (!(error instanceof CliError) || isWrongPort(error)) throw error
    this.#failures += 1
    if (!(error instanceof TransientCliError)) this.#rejections += 1
    const isPermanent = this.#rejections >= (this.#hasSucceeded ? rejectionsMax : this.#firstRejectionsMax)
    if (isPermanent || this.#failures >= this.#attemptsMax) throw error
    return retryDelayMs(this.#failures)
  }

  /** Retries until it succeeds. `tell` receives the reason for each retry. */
  async repeat<T>(attempt: () => Promise<T>, tell: (reason: string) => void): Promise<T> {
    for (;;) {
      try {
        const result = await attempt()
        this.succeeded()
        return result
      } catch (error) {
        const pauseMs = this.backoffMsAfter(error)
        tell(`Trying again: ${(error as Error).message}`)
        await sleep(pauseMs)
      }
    }
  }
}
