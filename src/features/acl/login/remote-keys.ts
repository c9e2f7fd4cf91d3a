/** Caches an issuer's keys, so that logins work while the issuer is down. New keys are still picked up immediately. */
import type { AuthMethodContext } from './auth-method.ts'

/** A key that the issuer has withdrawn is accepted for at most this long, as long as the issuer is reachable. */
const freshMs = 600_000
/** After a failed fetch, logins with a known key wait this long before they trigger another fetch. */
const retryMs = 30_000
/** How long a login with a known key waits for a slow issuer. */
const refreshWaitMs = 2_000
/** Anyone can send a token with an unknown key, so such logins share one fetch per interval. */
const fetchIntervalMs = 1_000

export class RemoteKeys<Keys> {
  readonly #load: () => Promise<Keys>
  readonly #context: AuthMethodContext
  #known: Keys | undefined
  #refreshAtMs = -Infinity
  #startedAtMs = -Infinity
  #isFailing = false
  #running: Promise<Keys> | undefined
  #queued: Promise<Keys> | undefined

  constructor(load: () => Promise<Keys>, context: AuthMethodContext) {
    this.#load = load
    this.#context = context
  }

  /** Rejects only if no fetch has ever succeeded. */
  async current(): Promise<Keys> {
    if (this.#known === undefined) return this.#running ?? this.newest()
    const { clock } = this.#context
    if (clock.nowMs() >= this.#refreshAtMs) {
      await new Promise<void>((resolve) => {
        const cancel = clock.after(refreshWaitMs, resolve)
        const done = (): void => {
          cancel()
          resolve()
        }
        void (this.#running ?? this.newest()).then(done, done)
      })
    }
    return this.#known
  }

  /** Resolves with the result of a fetch that starts after this call, because a running fetch may predate the key. */
  newest(): Promise<Keys> {
    this.#queued ??= this.#nextTurn().then(() => {
      this.#queued = undefined
      this.#running = this.#fetch().finally(() => (this.#running = undefined))
      return this.#running
    })
    return this.#queued
  }

  async #nextTurn(): Promise<void> {
    const { clock } = this.#context
    // The callers that started that fetch receive its error.
    await this.#running?.catch(() => {})
    const waitMs = this.#startedAtMs + fetchIntervalMs - clock.nowMs()
    if (waitMs > 0) await new Promise<void>((resolve) => clock.after(waitMs, resolve))
  }

  async #fetch(): Promise<Keys> {
    const { clock, log } = this.#context
    this.#startedAtMs = clock.nowMs()
    try {
      this.#known = await this.#load()
      this.#refreshAtMs = clock.nowMs() + freshMs
      if (this.#isFailing) log.info("fetched an auth method's keys again")
      this.#isFailing = false
      return this.#known
    } catch (error) {
      this.#refreshAtMs = Math.max(this.#refreshAtMs, clock.nowMs() + retryMs)
      if (!this.#isFailing) {
        log.warn("cannot fetch an auth method's keys; only cached keys work until the issuer responds", {
          error: (error as Error).message,
        })
      }
      this.#isFailing = true
      throw error
    }
  }
}
