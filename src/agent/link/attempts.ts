/**
 * The attempts to deliver one request over one hop. The caller chooses the servers. This file decides whether
 * the request may be sent again, and which reply counts.
 *
 * If a server fails during a write, the agent cannot tell whether the write took effect. Sent again as it is,
 * it could create a second session, or fail its own check-and-set. So all attempts of a write carry the same
 * *stamp*: a random ID, and a log position that was committed before the first attempt. The leader executes a
 * stamp at most once, and answers other attempts from the stored result, the *receipt*. It refuses a stamp
 * that is older than its receipts. See src/server/receipts/DESIGN.md.
 */
import { Cancellation } from '../../base/cancellation.ts'
import { codeOf } from '../../base/error-code.ts'
import { failure } from '../../base/failure.ts'
import { hadNoEffect, isInDoubt, replyOf, type ApiReply } from '../../ports/request.ts'
import {
  retryPolicyOf,
  type ClassifiedHandler,
  type ClassifiedRequest,
  type RetryPolicy,
} from '../../ports/route.ts'
import type { Stamp } from '../../ports/stamp.ts'
import { LinkLost } from './link-lost.ts'
import { isValid, type Stamps } from './stamps.ts'

/**
 * Calls `leave` when the server seems to have failed, although its connection is still open. The returned
 * function stops watching it.
 */
export type Suspicion = (leave: () => void) => () => void

/** If stamps expire faster than they can be renewed, the write is sent without one. */
const restampsMax = 2

const isStampRefused = (reply: ApiReply): boolean => codeOf(reply) === 'raft.stamp-refused'

/**
 * Whether no other attempt can bring a better reply. One with a receipt reports the only execution, unless
 * the receipt was too incomplete to build it: then the first attempt may still deliver the original. A void
 * ticket makes the sync fetch a new one, after which no attempt with the old one can take effect.
 */
const isFinal = (reply: ApiReply): boolean =>
  (reply.hasReceipt === true && !isInDoubt(reply)) || codeOf(reply) === 'sync.ticket-void'

/** The attempt met no leader, or its stamp was refused. That says nothing about the write itself. */
const wasTurnedAway = (reply: ApiReply): boolean => hadNoEffect(reply) || isStampRefused(reply)

export class Attempts {
  readonly #request: ClassifiedRequest
  readonly #policy: RetryPolicy
  /** Undefined unless this agent stamps the request. */
  readonly #stamps: Stamps | undefined
  #stamp: Stamp | undefined
  #restamps = 0
  /** The stamped attempts that have not ended. */
  #open: readonly Cancellation[] = []
  /** A stamped attempt has ended without a definite reply. It may have taken effect, or still may. */
  #hasAttemptInDoubt = false
  /** The best reply to a stamped attempt so far. */
  #answer: ApiReply | undefined
  /** Called when the last open attempt ends. Only one call of `send` or `conclude` waits at a time. */
  #onSettled: ((answer: ApiReply | undefined) => void) | undefined

  /** A stamp from the previous hop is kept, because that agent may send the same write by another path too. */
  constructor(request: ClassifiedRequest, stamps: Stamps | undefined) {
    this.#request = request
    this.#policy = retryPolicyOf(request)
    this.#stamps = this.#policy === 'stamped' && !request.stamp ? stamps : undefined
    this.#stamp = request.stamp ?? this.#stamps?.make()
  }

  /** Whether a stamped attempt has taken effect, or may. */
  get mayHaveEffect(): boolean {
    return this.#hasAttemptInDoubt || this.#open.length > 0 || this.#answer !== undefined
  }

  /**
   * Whether the request can go to another server after this loss: no handler has seen it, its stamp prevents
   * a second execution, or a second one is harmless.
   */
  survives(loss: LinkLost): boolean {
    const mayRunTwice = this.#policy === 'always' || this.#policy === 'after-loss'
    return loss.unsent || this.#stamp !== undefined || mayRunTwice
  }

  /**
   * Makes one more attempt. Resolves with its reply, with that of an earlier attempt that makes it needless,
   * or with undefined if it was left on suspicion. Rejects like `ask`. The last reply must pass through
   * `conclude`.
   */
  send(ask: ClassifiedHandler, suspicion?: Suspicion): Promise<ApiReply | undefined> {
    return this.#stamp ? this.#sendStamped(ask, suspicion) : this.#attempt(ask, suspicion)
  }

  /**
   * The reply for the caller. Suppose that the first attempt is stuck at a paused follower, and the retry is
   * rejected by a rate limit. The caller would conclude that nothing was written, but the follower can wake
   * and deliver its copy. So a reply that is not final waits for all open attempts. If one of them ended in
   * doubt, the outcome is unknown.
   */
  conclude(last: ApiReply): ApiReply | Promise<ApiReply> {
    const stamp = this.#stamp
    if (stamp && this.#answer?.hasReceipt) this.#stamps?.noteReceipt(stamp)
    if (this.#answer && isFinal(this.#answer)) return this.#answer
    if (this.#open.length > 0) return this.#settled().then(() => this.conclude(last))
    if (stamp && this.#hasAttemptInDoubt) this.#stamps?.noteInDoubt(this.#request, stamp)
    if (this.#request.route.reportsRejection && this.#answer) return this.#answer
    if (this.#hasAttemptInDoubt) return isInDoubt(last) ? last : replyOf(failure('raft.outcome-unknown'))
    return this.#answer ?? last
  }

  /** Renews a refused stamp. That is routine: an idle agent knows only an old log position. */
  async #sendStamped(ask: ClassifiedHandler, suspicion?: Suspicion): Promise<ApiReply | undefined> {
    // An attempt that was left may have been answered meanwhile, and then no other is needed.
    const reply = this.#answer ?? (await this.#attempt(ask, suspicion))
    if (!reply || !isStampRefused(reply)) return reply
    // To the leader, a new stamp is a new write. If an attempt with the old stamp also took effect, the write
    // would run twice. Only the agent that made the stamp knows all attempts, and it must first see each of
    // them end without effect.
    const stamps = this.#stamps
    if (!stamps) return reply
    await this.#settled()
    if (this.mayHaveEffect) return reply
    if (isValid(this.#stamp)) this.#restamps++
    const commit = reply.commit ?? stamps.commit()
    this.#stamp = commit && this.#restamps <= restampsMax ? stamps.make(commit) : undefined
    return this.send(ask, suspicion)
  }

  #attempt(ask: ClassifiedHandler, suspicion?: Suspicion): Promise<ApiReply | undefined> {
    // The leader must know that another copy may exist. It then leaves a receipt even if the write changes
    // nothing, so that the other copy cannot run later.
    const stamp = this.#stamp && this.mayHaveEffect ? { ...this.#stamp, isRetry: true } : this.#stamp
    const cancellation = new Cancellation()
    const forget = this.#request.cancellation.onCancel(() => cancellation.cancel())
    const isTracked = isValid(stamp)
    if (isTracked) this.#open = [...this.#open, cancellation]
    return new Promise((resolve, reject) => {
      const stopSuspicion = suspicion?.(() => {
        // A suspected server may only be paused, and deliver its copy after the caller's next write. The
        // request leaves it only if a stamp stops that copy, or if a late copy is harmless.
        if (!stamp && this.#policy !== 'always') return
        resolve(undefined)
        // A stamped attempt stays open, because its reply may be the only one that counts.
        if (!isTracked) cancellation.cancel()
      })
      const end = (reply: ApiReply): void => {
        stopSuspicion?.()
        // A stream continues until its caller disconnects.
        if (!reply.stream) forget()
        if (isTracked) this.#settle(cancellation, stamp, reply)
      }
      // V8 allocates a function literal that is assigned to a property in the old generation. There it would
      // keep the whole request alive until the next full collection.
      if (isTracked) this.#onSettled = resolve
      ask({ ...this.#request, cancellation, stamp }).then(
        (reply) => {
          resolve(reply)
          end(reply)
        },
        (error: unknown) => {
          reject(error)
          // An attempt that was never sent leaves no doubt, just like one that met no leader.
          end(replyOf(error instanceof LinkLost && error.unsent ? failure('raft.no-leader') : error))
        },
      )
    })
  }

  /** Records how a stamped attempt has ended. */
  #settle(attempt: Cancellation, { isRetry }: Stamp, reply: ApiReply): void {
    // A final reply has cancelled the other attempts. Their ends must not put it in doubt.
    if (this.#answer && isFinal(this.#answer)) return
    this.#open = this.#open.filter((other) => other !== attempt)
    if (isFinal(reply)) {
      this.#answer = reply
      for (const other of this.#open) other.cancel()
      this.#open = []
    } else if (isInDoubt(reply)) this.#hasAttemptInDoubt = true
    else if (!wasTurnedAway(reply)) {
      // A first attempt can succeed without a receipt, for example if it was forwarded to the primary
      // datacenter. A retry cannot, so its reply is a rejection, which must not replace that success.
      const mayHideSuccess = isRetry && this.#answer !== undefined
      if (!mayHideSuccess) this.#answer = reply
    }
    if (this.#open.length === 0) this.#onSettled?.(this.#answer)
  }

  /** Waits until no attempt is open. It needs no timeout, because the link ends each sooner or later. */
  async #settled(): Promise<void> {
    if (this.#open.length > 0) await new Promise((resolve) => (this.#onSettled = resolve))
  }
}
