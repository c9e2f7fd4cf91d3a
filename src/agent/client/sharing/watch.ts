/** A group of blocking queries for the same data and index. One upstream request waits on a server for all of them. */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Random } from '../../../base/random.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { BatchTransport, Batches } from './batches.ts'
import type { Group, Reader } from './reader.ts'

export interface WatchParts {
  readonly asker: BatchTransport
  readonly batches: Batches
  readonly clock: Clock
  readonly random: Random
}

/**
 * The maximum delay before a server sees the token of a new reader. It exceeds the time for which a server blocks on an index from
 * the future; otherwise renewals could keep that wait from ending.
 */
export const renewMs = 10_000
/** The clocks of two hosts do not run at exactly the same speed. */
const clockTolerance = 0.99

interface Waiting {
  /** When the reader's `wait` ends. It may be answered from then on. */
  readonly dueAtMs: number
  /** The deadline for answering the reader. The slack after `dueAtMs` lets several readers share an upstream request. */
  readonly latestAtMs: number
  /** The reader arrived after the current upstream request was sent, so it must not get that response. */
  isLate: boolean
}

interface Sent {
  /** The reader whose `wait` the upstream request carries, so that the server ends its wait. */
  readonly owner: Reader
  readonly atMs: number
  readonly waitMs: number
  readonly cancellation: Cancellation
}

export class Watch implements Group {
  readonly #parts: WatchParts
  readonly #onEnd: () => void
  /** The fraction by which a reader may exceed its `wait`. Consul adds up to a sixteenth. */
  readonly #slack: number
  readonly #readers = new Map<Reader, Waiting>()
  #sent: Sent | undefined
  #timer: { readonly atMs: number; readonly cancel: () => void } | undefined

  /** `onEnd` is called when the last reader has left. */
  constructor(parts: WatchParts, onEnd: () => void) {
    this.#parts = parts
    this.#onEnd = onEnd
    this.#slack = (1 + parts.random.next()) / 32
  }

  add(reader: Reader, waitMs: number): void {
    const dueAtMs = this.#parts.clock.nowMs() + waitMs
    const waiting = { dueAtMs, latestAtMs: dueAtMs + waitMs * this.#slack, isLate: this.#sent !== undefined }
    this.#readers.set(reader, waiting)
    reader.group = this
    if (waiting.isLate) this.#wakeBy(this.#attentionAtMs(waiting))
    else this.#send(reader, waitMs, reader.read.request.query)
  }

  remove(reader: Reader): void {
    this.#readers.delete(reader)
    if (this.#readers.size === 0) this.#end()
  }

  #send(owner: Reader, waitMs: number, query: string): void {
    const { asker, clock } = this.#parts
    const cancellation = new Cancellation()
    const sent = { owner, atMs: clock.nowMs(), waitMs, cancellation }
    this.#sent = sent
    const isShared = (): boolean => this.#readers.size > 1
    void asker.ask({ read: owner.read, query, cancellation, isShared }).then((reply) => {
      if (this.#sent === sent) this.#receive(sent, reply)
    })
  }

  /** Replaces the upstream request with one that is newer than all readers and carries the longest remaining wait. */
  #renew(): void {
    let last: readonly [Reader, Waiting] | undefined
    for (const each of this.#readers) {
      each[1].isLate = false
      if (!last || each[1].dueAtMs > last[1].dueAtMs) last = each
    }
    const [owner, { dueAtMs }] = last as [Reader, Waiting]
    const { query, index } = owner.read
    const waitMs = Math.max(1, Math.ceil(dueAtMs - this.#parts.clock.nowMs()))
    this.#sent?.cancellation.cancel()
    this.#send(owner, waitMs, `${query}${query && '&'}index=${index}&wait=${waitMs}ms`)
  }

  #receive(sent: Sent, reply: ApiReply): void {
    const { asker, batches, clock } = this.#parts
    const nowMs = clock.nowMs()
    this.#sent = undefined
    const index = Number(reply.headers['X-Consul-Index'])
    // A server also ends the wait early without a newer index: after a restore, or at its `max_query_time`.
    const isTimeout = index <= sent.owner.read.index && nowMs - sent.atMs >= sent.waitMs * clockTolerance
    const hasFailed = reply.status !== 200 && reply.status !== 404
    const answered: Reader[] = []
    for (const [reader, { isLate, dueAtMs }] of this.#readers) {
      const waitsOn = isTimeout ? reader !== sent.owner && dueAtMs > nowMs : hasFailed && isLate
      if (waitsOn) continue
      this.#readers.delete(reader)
      if (isLate) batches.add(reader)
      else answered.push(reader)
    }
    asker.answer(answered, reply, sent.cancellation)
    this.#proceed()
  }

  /** Answers the readers whose wait has expired, and ensures that the others have an upstream request and a timer. */
  #proceed(): void {
    const { batches, clock } = this.#parts
    const nowMs = clock.nowMs()
    this.#stopTimer()
    let hasLate = false
    for (const [reader, { dueAtMs, isLate }] of this.#readers) {
      if (dueAtMs > nowMs || reader === this.#sent?.owner) hasLate ||= isLate
      else if (this.#readers.delete(reader)) batches.add(reader)
    }
    if (this.#readers.size === 0) return this.#end()
    if (!this.#sent || (hasLate && nowMs >= this.#sent.atMs + renewMs)) this.#renew()
    let nextAtMs = Infinity
    for (const [reader, waiting] of this.#readers) {
      if (reader !== this.#sent?.owner) nextAtMs = Math.min(nextAtMs, this.#attentionAtMs(waiting))
    }
    this.#wakeBy(nextAtMs)
  }

  #attentionAtMs({ latestAtMs, isLate }: Waiting): number {
    return isLate ? Math.min(latestAtMs, (this.#sent as Sent).atMs + renewMs) : latestAtMs
  }

  #wakeBy(atMs: number): void {
    if (atMs >= (this.#timer?.atMs ?? Infinity)) return
    const { clock } = this.#parts
    this.#stopTimer()
    const delayMs = Math.max(0, Math.ceil(atMs - clock.nowMs()))
    this.#timer = { atMs, cancel: clock.after(delayMs, () => this.#proceed()) }
  }

  #stopTimer(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #end(): void {
    this.#stopTimer()
    this.#sent?.cancellation.cancel()
    this.#sent = undefined
    this.#onEnd()
  }
}
