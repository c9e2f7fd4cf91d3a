/**
 * The attempts to deliver one request over one hop. The caller chooses the servers. This decides whether the request may be sent again,
 * and which reply counts. See src/server/receipts/DESIGN.md.
 */
import { randomUUID } from 'node:crypto'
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
import type { Commit, Stamp } from '../../ports/stamp.ts'
import type { ServerMember } from '../membership/tags.ts'
import { LinkLost } from './link-lost.ts'

/** Calls `leave` when another server should get the request. The returned function ends this. */
export type Suspicion = (leave: () => void) => () => void

/** If stamps expire faster than they can be renewed, the write is sent without one. */
const restampsMax = 2

const isStampRefused = (reply: ApiReply): boolean => codeOf(reply) === 'raft.stamp-refused'

/**
 * If a replay cannot build the reply, the first attempt may still deliver it. After a void ticket, the agent's next ticket fences all
 * attempts.
 */
const isFinal = (reply: ApiReply): boolean =>
  (reply.hasReceipt === true && !isInDoubt(reply)) || codeOf(reply) === 'sync.ticket-void'

const stampAt = (commit: Commit | undefined): Stamp | undefined =>
  commit && { id: randomUUID(), cluster: commit.cluster, position: commit.position, isRetry: false }

/**
 * A leader of 0.7.0 refuses the stamp of a route with `wasAfterLoss`. If it got the retry of such a write, the
 * outcome would be unknown, whereas a write without a stamp is simply sent again and succeeds.
 */
export function mayStamp(
  { route }: ClassifiedRequest,
  servers: { alive(): readonly Pick<ServerMember, 'release'>[] },
): boolean {
  return (
    !route.wasAfterLoss || servers.alive().every(({ release }) => release && !/^0\.[0-7]\./.test(release))
  )
}

export class Attempts {
  readonly #request: ClassifiedRequest
  readonly #policy: RetryPolicy
  #stamp: Stamp | undefined
  #restamps = 0
  /** The stamped attempts that have not ended. */
  #open: readonly Cancellation[] = []
  /** A stamped attempt has ended, and may still take effect. */
  #isLost = false
  /** The best reply to a stamped attempt so far. */
  #answer: ApiReply | undefined
  #onSettled: ((answer: ApiReply | undefined) => void) | undefined

  /** A write that has no stamp yet gets one if there is a `commit`. */
  constructor(request: ClassifiedRequest, commit: Commit | undefined) {
    this.#request = request
    this.#policy = retryPolicyOf(request)
    this.#stamp = request.stamp ?? (this.#policy === 'stamped' ? stampAt(commit) : undefined)
  }

  /** Whether a stamped attempt has taken effect, or may. */
  get mayHaveEffect(): boolean {
    return this.#isLost || this.#open.length > 0 || this.#answer !== undefined
  }

  /** Whether the request can go to another server after this loss. */
  survives(loss: LinkLost): boolean {
    const mayRunTwice =
      this.#policy === 'always' || this.#policy === 'after-loss' || this.#request.route.wasAfterLoss === true
    return loss.unsent || this.#stamp !== undefined || mayRunTwice
  }

  /**
   * Makes one more attempt. Resolves with its reply, with that of an earlier attempt that makes it needless, or with undefined if it was
   * left on suspicion. Rejects like `ask`. The last reply must pass through `conclude`.
   */
  send(ask: ClassifiedHandler, suspicion?: Suspicion): Promise<ApiReply | undefined> {
    return this.#stamp ? this.#sendStamped(ask, suspicion) : this.#attempt(ask, suspicion)
  }

  /** The reply for the caller. One without a receipt counts only if no attempt can take effect any more. */
  conclude(last: ApiReply): ApiReply | Promise<ApiReply> {
    if (this.#answer && isFinal(this.#answer)) return this.#answer
    if (this.#open.length > 0) return this.#settled().then(() => this.conclude(last))
    if (this.#isLost) return isInDoubt(last) ? last : replyOf(failure('raft.outcome-unknown'))
    return this.#answer ?? last
  }

  async #sendStamped(ask: ClassifiedHandler, suspicion?: Suspicion): Promise<ApiReply | undefined> {
    const reply = this.#answer ?? (await this.#attempt(ask, suspicion))
    if (!reply || !isStampRefused(reply) || this.#request.stamp) return reply
    await this.#settled()
    if (this.mayHaveEffect) return reply
    this.#stamp = ++this.#restamps > restampsMax ? undefined : stampAt(reply.commit)
    return this.send(ask, suspicion)
  }

  #attempt(ask: ClassifiedHandler, suspicion?: Suspicion): Promise<ApiReply | undefined> {
    const stamp = this.#stamp && this.mayHaveEffect ? { ...this.#stamp, isRetry: true } : this.#stamp
    const cancellation = new Cancellation()
    const forget = this.#request.cancellation.onCancel(() => cancellation.cancel())
    if (stamp) this.#open = [...this.#open, cancellation]
    return new Promise((resolve, reject) => {
      const stopSuspicion = suspicion?.(() => {
        if (!stamp && this.#policy !== 'always') return
        resolve(undefined)
        // A stamped attempt stays open, because its reply may be the only one that counts.
        if (!stamp) cancellation.cancel()
      })
      const end = (reply: ApiReply): void => {
        stopSuspicion?.()
        // A stream continues until its caller disconnects.
        if (!reply.stream) forget()
        if (stamp) this.#settle(cancellation, stamp, reply)
      }
      // V8 allocates a function literal that is assigned to a property in the old generation. There it would
      // keep the whole request alive until the next full collection.
      if (stamp) this.#onSettled = resolve
      ask({ ...this.#request, cancellation, stamp }).then(
        (reply) => {
          resolve(reply)
          end(reply)
        },
        (error: unknown) => {
          reject(error)
          end(replyOf(error instanceof LinkLost && error.unsent ? failure('raft.no-leader') : error))
        },
      )
    })
  }

  #settle(attempt: Cancellation, { isRetry }: Stamp, reply: ApiReply): void {
    if (this.#answer && isFinal(this.#answer)) return
    this.#open = this.#open.filter((other) => other !== attempt)
    if (isFinal(reply)) {
      this.#answer = reply
      for (const other of this.#open) other.cancel()
      this.#open = []
    } else if (isInDoubt(reply)) this.#isLost = true
    // Only a first attempt can succeed without a receipt, as in the primary datacenter, so its reply has priority.
    else if (!hadNoEffect(reply) && !isStampRefused(reply) && !(isRetry && this.#answer)) this.#answer = reply
    if (this.#open.length === 0) this.#onSettled?.(this.#answer)
  }

  /** The link ends every attempt sooner or later. */
  async #settled(): Promise<void> {
    if (this.#open.length > 0) await new Promise((resolve) => (this.#onSettled = resolve))
  }
}
