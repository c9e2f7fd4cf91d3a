/** An HTTP/1.1 request. Requests on one connection are answered in order. */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { Cancellation } from '../../base/cancellation.ts'
import { failure, RegistryError } from '../../base/failure.ts'
import type { ApiReply } from '../../ports/request.ts'
import { isWriteMethod } from '../../ports/route.ts'
import { errorReply } from '../replies.ts'
import type { InFlightRequests } from './connections.ts'
import type { Exchange, Head, Kind, Sink } from './exchange.ts'
import { endIfStalled } from './stalled.ts'

/** Maximum number of pipelined requests. No real client sends more. */
export const pipelinedMax = 64
/** Up to this size, sending head and body as one string is faster than as two buffers. */
const joinedBytesMax = 4_096

export interface ListenerState {
  readonly stalledMs: number
  readonly isStopping: boolean
}

export class Http1Exchange implements Exchange {
  readonly cancellation = new Cancellation()
  readonly hangUp: Cancellation | undefined
  kind: Kind = 'read'
  readonly extraBytes = 0
  readonly body: IncomingMessage
  readonly caller: Socket
  readonly #response: ServerResponse
  /** The pending requests on the same connection. */
  readonly #inFlight: InFlightRequests
  readonly #listener: ListenerState

  constructor(response: ServerResponse, inFlight: InFlightRequests, listener: ListenerState) {
    this.body = response.req
    this.caller = response.req.socket
    this.hangUp = isWriteMethod(this.method) ? new Cancellation() : undefined
    this.#response = inFlight.lastAnswer = response
    this.#inFlight = inFlight
    this.#listener = listener
  }

  get method(): string {
    return this.body.method ?? 'GET'
  }

  /** Requests through a proxy contain the whole URL. */
  get target(): string {
    const { url = '/' } = this.body
    return url.startsWith('/') ? url : url.replace(/^https?:\/\/[^/?]*/i, '') || '/'
  }

  get headers(): IncomingHttpHeaders {
    return this.body.headers
  }

  get fault(): ApiReply | undefined {
    return this.headers.host === undefined && this.body.httpVersion === '1.1' ? missingHost : undefined
  }

  get headBytes(): number {
    let bytes = 0
    for (const text of this.body.rawHeaders) bytes += text.length
    return bytes
  }

  get hasBody(): boolean {
    const { 'content-length': announced = '0', 'transfer-encoding': encoding } = this.headers
    return encoding !== undefined || announced !== '0'
  }

  get isBodyComplete(): boolean {
    return this.body.complete
  }

  begin(): ApiReply | Promise<unknown> | undefined {
    const inFlight = this.#inFlight
    if (inFlight.requests.length >= pipelinedMax) return tooManyAtOnce
    // Only reads may be processed out of order: a key that is written and then deleted must be gone.
    const isOrdered = this.kind === 'write' || inFlight.has('write')
    inFlight.requests.push(this)
    return isOrdered && !this.#response.socket ? this.#turn() : undefined
  }

  settle(): void {
    this.#inFlight.remove(this)
  }

  watchBody(): () => void {
    return endIfStalled(this.caller, this.#listener.stalledMs)
  }

  onClose(run: () => void): void {
    const { caller: socket } = this
    if (socket.destroyed) return run()
    // A response that waits for its turn is not notified when its connection closes.
    socket.setMaxListeners(0).once('close', run)
    this.#response.once('close', () => {
      socket.off('close', run)
      run()
    })
  }

  dropIfWaiting(): void {
    if (!this.#response.socket) this.caller.destroy()
  }

  send(status: number, head: Head, body: Buffer): Promise<void> | undefined {
    const response = this.#writeHead(status, head)
    if (body.length > joinedBytesMax) response.end(body)
    else response.end(body.toString('latin1'), 'latin1')
    if (!response.socket) return this.#turn().then(() => this.#watchProgress())
    this.#watchProgress()
    return undefined
  }

  async open(status: number, head: Head): Promise<Sink> {
    const response = this.#writeHead(status, head)
    response.flushHeaders()
    // Before its turn, data would only be buffered here, without noticing a disconnect.
    if (!response.socket) await this.#turn()
    return response
  }

  abort(): void {
    this.#response.destroy()
  }

  finish(): void {
    const [response, inFlight] = [this.#response, this.#inFlight]
    inFlight.remove(this)
    // The headers may have been created before the stop, and promised to keep the connection open.
    if (this.#listener.isStopping && response.shouldKeepAlive) this.caller.end()
    // Otherwise thousands of idle connections would each keep their last response in memory.
    if (response.writableLength === 0 && inFlight.lastAnswer === response) inFlight.lastAnswer = undefined
  }

  #writeHead(status: number, head: Head): ServerResponse {
    if (this.#listener.isStopping) this.#response.shouldKeepAlive = false
    return this.#response.writeHead(status, head)
  }

  /** Most responses fit into the kernel's buffer and have been sent by now. */
  #watchProgress(): void {
    if (this.caller.writableLength > 0) this.#response.once('finish', this.watchBody())
  }

  /** Never resolves if the connection closes first. */
  #turn(): Promise<unknown> {
    return new Promise((resolve) => this.#response.once('socket', resolve))
  }
}

const missingHost = errorReply(
  failure('api.bad-request', { reason: '400 Bad Request: missing required Host header' }),
)

const tooManyAtOnce = errorReply(
  new RegistryError(
    'api.busy',
    429,
    `${pipelinedMax} requests on this connection are already waiting for their responses; open another connection`,
  ),
)
