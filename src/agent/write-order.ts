/**
 * Keeps a program's writes in order when it gives up on one.
 *
 * A write that has been sent cannot be recalled. If it waits behind a slow link, the program's next write can
 * take a faster path, and the first would then overwrite it. So the agent finishes a write whose caller has
 * gone, and holds later writes to the same subject until then. Writes whose callers still wait are
 * concurrent, and do not wait for each other.
 *
 * A program that gives up may send its next write on a pooled connection before it has closed the first. So
 * behind a slow write, the next one pauses for a moment, to see whether that caller has gone.
 */
import { unescape } from 'node:querystring'
import { Cancellation } from '../base/cancellation.ts'
import type { Clock } from '../base/clock.ts'
import { failure } from '../base/failure.ts'
import { TransientMap } from '../base/transient-map.ts'
import { replyOf, type ApiReply } from '../ports/request.ts'
import { retryPolicyOf, type ClassifiedHandler, type ClassifiedRequest, type Layer } from '../ports/route.ts'

/** Longer than the keepalive takes to give up a connection. */
const waitMsMax = 15_000
/** Programs like `nc` close their sending side at once, and still read the reply. */
const halfCloseMsMax = 50
/** Each keeps its body in memory. Further writes end with their callers. */
const abandonedMax = 1_024
/** No program gives up sooner. */
const slowMs = 50
const lateHangUpMs = 5
/** With more slow writes than this, a write pauses whatever their subjects are. */
const slowComparedMax = 16

interface OrderParts {
  readonly clock: Clock
  /** The other datacenter that a request is for; undefined for our own. */
  readonly elsewhere: (request: ClassifiedRequest) => string | undefined
}

interface PendingWrite {
  readonly request: ClassifiedRequest
  readonly beganAtMs: number
}

interface AbandonedWrite {
  readonly number: number
  readonly subject: string
  readonly ended: Promise<unknown>
}

export function writeOrder({ clock, elsewhere }: OrderParts): Layer {
  const abandoned = new Set<AbandonedWrite>()
  /** By the number of their arrival. */
  const pending = new TransientMap<number, PendingWrite>()
  let arrivals = 0
  const subjectOf = (request: ClassifiedRequest): string =>
    `${elsewhere(request) ?? ''} ${request.namespace} ${nameOf(request)}`

  const abandonedBefore = (request: ClassifiedRequest, number: number): Promise<unknown>[] => {
    if (abandoned.size === 0) return []
    const own = subjectOf(request)
    return [...abandoned]
      .filter((each) => each.number < number && overlap(each.subject, own))
      .map(({ ended }) => ended)
  }

  const followsSlowWrite = (request: ClassifiedRequest, nowMs: number): boolean => {
    if (pending.size === 0) return false
    let compared = 0
    for (const [, other] of pending) {
      if (nowMs - other.beganAtMs < slowMs) break
      if (++compared > slowComparedMax || overlap(subjectOf(other.request), subjectOf(request))) return true
    }
    return false
  }

  const abandonedAfterPause = (request: ClassifiedRequest, number: number): Promise<unknown> =>
    new Promise((resolve) =>
      clock.after(lateHangUpMs, () => resolve(Promise.allSettled(abandonedBefore(request, number)))),
    )

  const write = (
    next: ClassifiedHandler,
    request: ClassifiedRequest,
    hangUp: Cancellation,
  ): Promise<ApiReply> => {
    const cancellation = new Cancellation()
    const send = (): Promise<ApiReply> => next({ ...request, cancellation })
    const [number, beganAtMs] = [++arrivals, clock.nowMs()]
    const earlier = abandonedBefore(request, number)
    if (followsSlowWrite(request, beganAtMs)) earlier.push(abandonedAfterPause(request, number))
    const ended =
      earlier.length === 0
        ? send()
        : waitFor(earlier, request, clock).then((mayGo) => (mayGo ? send() : notSent()))
    pending.set(number, { request, beganAtMs })
    const forget = hangUp.onCancel(() => {
      pending.delete(number)
      if (abandoned.size >= abandonedMax)
        return void request.cancellation.onCancel(() => cancellation.cancel())
      const own = { number, subject: subjectOf(request), ended }
      abandoned.add(own)
      const remove = (): boolean => abandoned.delete(own)
      ended.then(remove, remove)
    })
    const end = (): void => {
      pending.delete(number)
      forget()
    }
    ended.then(end, end)
    return ended.then((reply) => {
      // The reply to a large transaction is a stream, which ends with its reader.
      if (reply.stream) request.cancellation.onCancel(() => cancellation.cancel())
      return reply
    })
  }

  return (next) => (request) =>
    request.hangUp && isOrdered(request) ? write(next, request, request.hangUp) : next(request)
}

function nameOf({ route, path }: ClassifiedRequest): string {
  const { pattern, subject = pattern.split('/')[2] ?? '' } = route
  return subject.replace('*', () => unescape(path.slice(pattern.length)))
}

/** Two writes can concern the same thing if the subject of one begins with that of the other. */
const overlap = (a: string, b: string): boolean => a.startsWith(b) || b.startsWith(a)

/** A heartbeat must never wait, and an upload cannot be finished without its caller. */
const isOrdered = (request: ClassifiedRequest): boolean =>
  retryPolicyOf(request) !== 'always' && !request.route.isFile

/**
 * False if the wait takes too long, or the caller gives up. Such writes must be dropped: run one after the
 * other, they could keep the next callers waiting until those give up too, without end.
 */
function waitFor(
  earlier: readonly Promise<unknown>[],
  { cancellation, hangUp }: ClassifiedRequest,
  clock: Clock,
): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>()
  const giveUp = (): void => resolve(false)
  const beganAtMs = clock.nowMs()
  const stopTimer = clock.after(waitMsMax, giveUp)
  cancellation.onCancel(giveUp)
  hangUp?.onCancel(() => clock.nowMs() - beganAtMs > halfCloseMsMax && giveUp())
  void Promise.allSettled(earlier).then(() => resolve(true))
  return promise.finally(stopTimer)
}

function notSent(): ApiReply {
  const reason =
    'this write was not sent, because an earlier one, whose caller has given up, is still on its way'
  return replyOf(failure('api.busy', { reason }))
}
