/** A request without the objects of Node.js. For anything but a small, whole response, it falls back to an `Http1Exchange`. */
import type { IncomingHttpHeaders, Server } from 'node:http'
import type { Socket } from 'node:net'
import { Readable } from 'node:stream'
import { Cancellation } from '../../../base/cancellation.ts'
import type { RequestHead } from '../../../base/node-internals/parser-events.ts'
import type { InFlightRequests } from '../connections.ts'
import type { Exchange, Head, Kind, Sink } from '../exchange.ts'
import { fieldBytes, joinedBytesMax, type Http1Exchange } from '../http1.ts'
import { responseHead } from './heads.ts'

const noBody = Buffer.alloc(0)

export interface LeanOwner {
  readonly socket: Socket
  readonly server: Server
  readonly inFlight: InFlightRequests
  readonly withheld: LeanExchange | undefined
  fallBack(): boolean
  noteSent(): void
}

export class LeanExchange implements Exchange {
  readonly cancellation = new Cancellation()
  kind: Kind = 'read'
  readonly extraBytes = 0
  readonly fault = undefined
  readonly head: RequestHead
  readonly headers: IncomingHttpHeaders
  readonly caller: Socket
  wholeBody: Buffer = noBody
  isBodyComplete = false
  /** Sends the response after a fallback. */
  standard: Http1Exchange | undefined
  readonly #connection: LeanOwner

  constructor(connection: LeanOwner, head: RequestHead, headers: IncomingHttpHeaders) {
    this.#connection = connection
    this.caller = connection.socket
    this.head = head
    this.headers = headers
  }

  get method(): string {
    return this.head.method
  }

  get target(): string {
    return this.head.target
  }

  get headBytes(): number {
    return fieldBytes(this.head.fields)
  }

  get hasBody(): boolean {
    return this.wholeBody.length > 0
  }

  get body(): Readable {
    return this.#fallBack()?.body ?? Readable.from(this.wholeBody)
  }

  /** It is the first request of its connection, so it never waits for another. */
  begin(): undefined {
    this.#connection.inFlight.requests.push(this)
  }

  dropIfWaiting(): void {}

  settle(): void {
    this.#connection.inFlight.remove(this)
  }

  watchBody(): () => void {
    return this.#fallBack()?.watchBody() ?? (() => {})
  }

  onClose(run: () => void): void {
    const standard = this.#fallBack()
    if (standard) standard.onClose(run)
    else run()
  }

  send(status: number, head: Head, body: Buffer): Promise<void> | undefined {
    const { caller: socket } = this
    const isOrdinary = !this.standard && socket.writable
    const text = isOrdinary && responseHead(status, head, this.#connection.server.keepAliveTimeout)
    // If a larger response stalled, the replay would take it for an earlier one, and pause the connection.
    if (!text || text.length + body.length >= socket.writableHighWaterMark)
      return this.#fallBack()?.send(status, head, body)
    write(socket, text, body)
    // A client that does not read must meet the limit for stalled responses, and a shutdown must wait for it.
    if (socket.writableLength > 0) this.#fallBack()?.finishWritten()
    else this.#connection.noteSent()
    return undefined
  }

  open(status: number, head: Head): Promise<Sink> {
    return this.#fallBack()?.open(status, head) ?? Promise.resolve(this.caller)
  }

  abort(): void {
    this.#fallBack()?.abort()
  }

  finish(): void {
    this.settle()
    this.standard?.finish()
  }

  /** Undefined if the connection has closed. */
  #fallBack(): Http1Exchange | undefined {
    if (this.#connection.withheld === this) this.#connection.fallBack()
    return this.standard
  }
}

function write(socket: Socket, head: string, body: Buffer): void {
  if (body.length <= joinedBytesMax) return void socket.write(head + body.toString('latin1'), 'latin1')
  socket.cork()
  socket.write(head, 'latin1')
  socket.write(body)
  socket.uncork()
}
