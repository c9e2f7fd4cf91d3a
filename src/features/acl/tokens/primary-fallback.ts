/**
 * On servers that replicate tokens, queries the primary datacenter for a token that is not fully replicated. The
 * token may be new, or replication may not have started because it still needs a token itself.
 */
import type { Clock } from '../../../base/clock.ts'
import { failure, isFailure } from '../../../base/failure.ts'
import { UnconfirmedError } from '../../../base/unconfirmed-error.ts'
import type { Caller, Callers } from '../../../ports/access.ts'
import { hashOf } from './policy-compiler.ts'
import { isUnknownToken } from './remote-token-resolver.ts'

interface FallbackParts {
  readonly copies: Callers & { isIncomplete(secret: string): boolean; decides(secret: string): boolean }
  /** Resolves tokens as a server without replication does. */
  readonly untilCopied: Callers
  /** Must not cache, or a token would keep working after its replica is deleted. */
  readonly primary: Callers
  readonly clock: Clock
}

/** The maximum delay before an invalid token is rejected. */
const answerMsMax = 2_000
/** For this long, a rejected secret is not looked up again, and an unresponsive primary datacenter is not queried at all. */
const pauseMs = 5_000
const refusedMax = 4_096

export class PrimaryFallback implements Callers {
  readonly #parts: FallbackParts
  /** When each pause ends, keyed by the hash of the secret. */
  readonly #refused = new Map<string, number>()
  /** Callers are replaced when a token, policy or role changes. */
  readonly #complete = new WeakSet<Caller>()
  #silentUntilMs = Number.NEGATIVE_INFINITY

  constructor(parts: FallbackParts) {
    this.#parts = parts
  }

  of(secret: string): Caller | Promise<Caller> {
    const found = this.#parts.copies.of(secret)
    if (!(found instanceof Promise)) return this.#completed(found, secret)
    return found.then(
      (caller) => this.#completed(caller, secret),
      async (error: unknown) => {
        if (!isUnknownToken(error)) throw error
        if (!this.#parts.copies.decides(secret)) return this.#parts.untilCopied.of(secret)
        const caller = await this.#ask(secret)
        if (caller) return caller
        // Until the first tokens are replicated, only the primary datacenter can confirm that a token does not exist.
        const mayExist = isFailure(error, 'access.not-bootstrapped') && !this.#refused.has(hashOf(secret))
        throw mayExist ? new UnconfirmedError(failure('access.unknown-token')) : error
      },
    )
  }

  #completed(copy: Caller, secret: string): Caller | Promise<Caller> {
    if (!this.#parts.copies.decides(secret)) return this.#parts.untilCopied.of(secret)
    if (this.#complete.has(copy)) return copy
    if (this.#parts.copies.isIncomplete(secret)) return this.#ask(secret).then((caller) => caller ?? copy)
    this.#complete.add(copy)
    return copy
  }

  /** Undefined if the primary datacenter does not know the token or does not respond. */
  async #ask(secret: string): Promise<Caller | undefined> {
    const { primary, clock } = this.#parts
    const key = hashOf(secret)
    if (clock.nowMs() < Math.max(this.#silentUntilMs, this.#refused.get(key) ?? -Infinity)) return undefined
    const late = Promise.withResolvers<undefined>()
    const cancel = clock.after(answerMsMax, () => late.resolve(undefined))
    try {
      const caller = await Promise.race([primary.of(secret), late.promise])
      // Only a timeout starts a pause. A quick failure delays nobody, and may be over by the next request.
      if (!caller) this.#silentUntilMs = clock.nowMs() + pauseMs
      else if (!caller.isUnresolved) return caller
    } catch (error) {
      if (!isUnknownToken(error)) throw error
      if (this.#refused.size >= refusedMax) this.#refused.clear()
      this.#refused.set(key, clock.nowMs() + pauseMs)
    } finally {
      cancel()
    }
    return undefined
  }
}
