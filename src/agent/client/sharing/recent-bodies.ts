/** Sends upstream requests and caches the response bodies, so that a server need not send the same body again. */
import { buffer } from 'node:stream/consumers'
import { BoundedMap } from '../../../base/bounded-map.ts'
import type { Cancellation } from '../../../base/cancellation.ts'
import type { Meter, Metrics } from '../../../domain/metrics.ts'
import { ownBytes } from '../../../base/own-bytes.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { ClassifiedHandler } from '../../../ports/route.ts'
import type { Read } from './read.ts'
import { digestHeader, digestOf, unchangedStatus } from './unchanged.ts'

export interface Question {
  readonly read: Read
  /** Replaces the query string of the read. */
  readonly query: string
  readonly cancellation: Cancellation
  /** Whether several readers are waiting for the response. */
  isShared(): boolean
}

/** A shorter body costs less to send than to hash. */
const bodyBytesMin = 1_024
/** Hashing this much takes some milliseconds. */
const bodyBytesMax = 4 * 1_048_576
const totalBytesMax = 16 * 1_048_576

export class RecentBodies {
  readonly #forward: ClassifiedHandler
  readonly #unchanged: Meter
  /** The cached bodies, by read key. */
  readonly #bodies = new BoundedMap<string, Buffer>({
    memory: { bytesOf: sizeOf, bytesMax: () => totalBytesMax },
  })

  constructor(forward: ClassifiedHandler, metrics: Metrics) {
    this.#forward = forward
    this.#unchanged = metrics.meter('client.rpc.unchanged')
    metrics.gauge('client.rpc.kept_bytes', () => this.#bodies.bytes)
  }

  /** Equal bodies are the same buffer, so the listener compresses and indents them once. */
  async ask(question: Question): Promise<ApiReply> {
    const { read, query, cancellation } = question
    const { request, key } = read
    const digest = this.#digestAt(key)
    const headers = digest === undefined ? request.headers : { ...request.headers, [digestHeader]: digest }
    const reply = await this.#forward({ ...request, query, headers, cancellation })
    if (reply.status !== unchangedStatus) {
      const whole = reply.stream && question.isShared() ? await collected(reply) : reply
      return whole ? this.#keep(key, whole) : this.#askAgain(question)
    }
    // A pending request does not hold on to the cached body, because thousands may wait for minutes.
    const body = this.#bodies.get(key)
    if (!body || digestOf(body) !== digest) return this.#askAgain(question)
    this.#unchanged.add(1)
    this.#bodies.set(key, body)
    return { status: 200, headers: reply.headers, body }
  }

  /** The wait is over, so the repeated request does not block. */
  async #askAgain({ read: { request, key, query }, cancellation }: Question): Promise<ApiReply> {
    return this.#keep(key, await this.#forward({ ...request, query, cancellation }))
  }

  #digestAt(key: string): string | undefined {
    const body = this.#bodies.get(key)
    return body && digestOf(body)
  }

  #keep(key: string, reply: ApiReply): ApiReply {
    const older = this.#bodies.get(key)
    if (isGone(reply)) this.#bodies.delete(key)
    const { length } = reply.body
    if (reply.status !== 200 || length < bodyBytesMin || length > bodyBytesMax) return reply
    const body = older?.equals(reply.body) ? older : ownBytes(reply.body)
    this.#bodies.set(key, body)
    return { ...reply, body }
  }
}

/** Whether a server has responded. A cancelled or failed request reveals nothing about the body. */
const isGone = ({ status }: ApiReply): boolean => status <= 404

const sizeOf = (key: string, body: Buffer): number => key.length + body.buffer.byteLength

/** A stream can only have one reader, so this buffers the stream if it is short enough. Undefined if the stream fails. */
async function collected(reply: ApiReply): Promise<ApiReply | undefined> {
  const { 'Content-Length': length, ...headers } = reply.headers
  if (!reply.stream || !(Number(length) <= bodyBytesMax)) return reply
  const body = await buffer(reply.stream).catch(() => undefined)
  return body && { status: reply.status, headers, body }
}
