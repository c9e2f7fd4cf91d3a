/** In an HTTP thread: passes requests to the main thread, and returns its replies. */
import type { Socket } from 'node:net'
import type { Fields, Logger } from '../../../base/logger.ts'
import type { ApiReply, ApiRequest, Caller } from '../../../ports/request.ts'
import { isWriteMethod } from '../../../ports/route.ts'
import type { Audit } from '../audit.ts'
import type { Sender } from './channel.ts'
import type { Grant, LogMethod, ReplyMessage, ToMain, ToThread } from './messages.ts'
import { Streams } from './streams.ts'

export type OnGrant = (grant: Grant | undefined, reply: ApiReply) => void

/** The address of a socket, as plain data. */
export function callerOf({ caller }: Pick<ApiRequest, 'caller'>): Caller {
  return { remoteAddress: caller?.remoteAddress, remotePort: caller?.remotePort }
}

export class Relay {
  readonly #main: Sender<ToMain>
  readonly #streams: Streams
  readonly #replies = new Map<number, (message: ReplyMessage, body: Buffer) => void>()
  readonly #barriers = new Map<number, (hasPassed: boolean) => void>()
  #lastBarrier: { readonly batch: number; readonly passed: Promise<boolean> } | undefined
  #lastId = 0

  constructor(main: Sender<ToMain>) {
    this.#main = main
    this.#streams = new Streams((message, bytes) => main.send(message, bytes))
  }

  /** With a `slot`, the request also asks for a lease. */
  ask(request: ApiRequest, slot?: number, onGrant?: OnGrant): Promise<ApiReply> {
    const { method, namedNamespace, path, query, headers, stream, cancellation, hangUp } = request
    const id = ++this.#lastId
    const [caller, hasStream] = [callerOf(request), stream !== undefined]
    if (stream) this.#streams.offer(id, stream)
    this.#main.send(
      { type: 'request', id, method, namedNamespace, path, query, headers, caller, hasStream, slot },
      request.body,
    )
    const forget = cancellation.onCancel(() => this.#main.send({ type: 'cancel', id }))
    if (isWriteMethod(method)) hangUp?.onCancel(() => this.#main.send({ type: 'hang-up', id }))
    return new Promise((resolve) => {
      this.#replies.set(id, (message, body) => {
        const reply = { status: message.status, headers: message.headers, body }
        onGrant?.(message.grant, reply)
        if (message.hasStream) return resolve({ ...reply, stream: this.#streamOf(id, request) })
        forget()
        resolve(reply)
      })
    })
  }

  /** Reads share a barrier only until it is sent, because it may have passed before a later one arrived. */
  barrier(): Promise<boolean> {
    if (this.#lastBarrier?.batch === this.#main.batches) return this.#lastBarrier.passed
    const id = ++this.#lastId
    const passed = new Promise<boolean>((resolve) => this.#barriers.set(id, resolve))
    this.#main.send({ type: 'barrier', id })
    this.#lastBarrier = { batch: this.#main.batches, passed }
    return passed
  }

  readonly audit: Audit = (request) => {
    const { method, path, query, headers } = request
    const id = ++this.#lastId
    this.#main.send({ type: 'audit', id, method, path, query, headers, caller: callerOf(request) })
    return (status, namespace) => this.#main.send({ type: 'audited', id, status, namespace })
  }

  log(own: Fields): Logger {
    const writer = (method: LogMethod) => (sentence: string, fields?: Fields) =>
      this.#main.send({ type: 'log', method, own, sentence, fields })
    return {
      debug: writer('debug'),
      info: writer('info'),
      warn: writer('warn'),
      error: writer('error'),
      child: (fields) => this.log({ ...own, ...fields }),
    }
  }

  receive(
    message: Exclude<ToThread, { readonly type: 'tls' | 'stop' | 'report-closes' }>,
    bytes: Buffer,
  ): void {
    if (message.type === 'reply') take(this.#replies, message.id)?.(message, bytes)
    else if (message.type === 'barrier') take(this.#barriers, message.id)?.(message.hasPassed)
    else this.#streams.receive(message, bytes)
  }

  /** The listener never reads a stream whose connection closes before its turn. On shutdown, it reads the stream to its end. */
  #streamOf(id: number, { caller, cancellation }: ApiRequest): AsyncIterable<Buffer> {
    const stream = this.#streams.read(id)
    cancellation.onCancel(() => {
      if ((caller as Socket).destroyed) this.#streams.drop(id)
    })
    return stream
  }
}

function take<Value>(waiting: Map<number, Value>, id: number): Value | undefined {
  const value = waiting.get(id)
  waiting.delete(id)
  return value
}
