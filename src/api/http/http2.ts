/** HTTP/2 connections on the HTTPS port, and their streams as exchanges. */
import { constants, performServerHandshake } from 'node:http2'
import type { IncomingHttpHeaders, ServerHttp2Session, ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import { Cancellation } from '../../base/cancellation.ts'
import { TransientList } from '../../base/transient-map.ts'
import { failure } from '../../base/failure.ts'
import { ClientConnections } from '../../net/client-connections.ts'
import { MiB } from '../../formats/bytes.ts'
import type { ApiReply, Caller } from '../../ports/request.ts'
import { errorReply, textReply } from '../replies.ts'
import { closeDelayMs, type ConnectionRefusal } from './connections.ts'
import { pump, type Exchange, type Head, type Kind, type Sink } from './exchange.ts'
import { headersTooLarge } from './http-rules.ts'
import { pipelinedMax } from './http1.ts'

export interface Http2Settings {
  /** The idle timeout before the first request and between requests. */
  readonly headMs: number
  readonly idleMs: number
  readonly stalledMs: number
  readonly headerBytesMax: number
  /** The current limit per client address. */
  readonly connectionsMax: () => number
}

/**
 * Java fails a request beyond this limit instead of opening another connection. So it exceeds the blocking queries that an address may
 * have by default, and the memory account limits the streams.
 */
export const streamsMax = 16_384
/** Rejections for lack of memory that a client has not read. Further streams are reset. */
const rejectedMax = 1_000
/** A connection has this many watches, and as many short requests, outside of the memory account. */
const freeStreams = 8
/** Short requests beyond this many on a connection are a burst. */
const burstStreams = 1_000
const streamBytes = 8_192
/** A body is written in slices, so that it uses little of its connection's memory, and a slow client shows progress. */
const sliceBytes = 65_536

const options = {
  settings: { maxConcurrentStreams: streamsMax, initialWindowSize: 4 * sliceBytes, maxHeaderListSize: MiB },
  maxHeaderListPairs: 2_000,
  // Otherwise a header with a space at its end is dropped silently, and a request with a token becomes anonymous.
  strictFieldWhitespaceValidation: false,
  // No limit: the counter of Node.js 26.10 leaks with each cancelled response.
  maxSessionMemory: 2 ** 31,
  // Clients cancel blocking queries by resetting their streams. Beyond this, the connection is closed.
  streamResetBurst: 2 * streamsMax,
  streamResetRate: 1_000,
}

interface Connection {
  readonly caller: Caller
  readonly exchanges: TransientList<Http2Exchange>
  readonly counts: Record<'watches' | 'short' | 'rejected', number>
  readonly settings: Http2Settings
  readonly waiting: ClientConnections
  /** If set, the response to every request on this connection. */
  readonly refusal: ApiReply | undefined
}

export class Http2Connections {
  readonly #answer: (exchange: Exchange) => void
  readonly #settings: Http2Settings
  readonly #open = new Map<ServerHttp2Session, Connection>()
  /** The blocking queries of each address. It gets as many as over HTTP/1.1, so that one host cannot use up those of the server. */
  readonly #waiting = new ClientConnections(() => this.#settings.connectionsMax() * pipelinedMax)
  #isStopping = false

  constructor(answer: (exchange: Exchange) => void, settings: Http2Settings) {
    this.#answer = answer
    this.#settings = settings
  }

  add(socket: Socket, refused: ConnectionRefusal | undefined): void {
    const settings = this.#settings
    const caller = { remoteAddress: socket.remoteAddress, remotePort: socket.remotePort }
    const refusal = refused && textReply(parseInt(refused.status, 10), refused.text)
    const exchanges = new TransientList<Http2Exchange>()
    const counts = { watches: 0, short: 0, rejected: 0 }
    const connection = { caller, exchanges, counts, settings, refusal, waiting: this.#waiting }
    socket.allowHalfOpen = false
    const session = performServerHandshake(socket, options)
    // A client that reads nothing would never see the graceful close.
    const close = (): void => {
      session.close()
      setTimeout(() => socket.destroy(), closeDelayMs).unref()
    }
    let idle = setTimeout(close, refusal ? closeDelayMs : settings.headMs)
    this.#open.set(session, connection)
    session.on('error', () => socket.destroy())
    session.once('connect', () => session.destroyed || session.setLocalWindowSize(MiB))
    session.on('close', () => {
      clearTimeout(idle)
      this.#open.delete(session)
    })
    session.on('stream', (stream, headers) => {
      const exchange = new Http2Exchange(stream, headers, connection)
      if (exchanges.size === 0 && !refusal) clearTimeout(idle)
      const remove = exchanges.add(exchange)
      stream.once('close', () => {
        // Only a full collection frees a stream. Until then, its listeners would keep the whole request alive.
        stream.removeAllListeners('timeout')
        remove()
        if (exchange.isPending) exchange.cancellation.cancel()
        if (exchanges.size === 0 && !refusal && !session.destroyed)
          idle = setTimeout(close, settings.idleMs).unref()
      })
      this.#answer(exchange)
    })
    if (this.#isStopping) session.close()
  }

  /** Clients send further requests elsewhere, and blocking queries return the current state. */
  stop(): void {
    this.#isStopping = true
    for (const [session, { exchanges }] of this.#open) {
      session.close()
      for (const { kind, cancellation } of exchanges) if (kind === 'long') cancellation.cancel()
    }
  }
}

/** Hop-by-hop headers describe an HTTP/1.1 connection and are an error in HTTP/2. An operator may have configured one. */
const hopByHop = new Set(['connection', 'keep-alive', 'proxy-connection', 'upgrade', 'te', 'http2-settings'])

const ignoreError = (): void => {}

class Http2Exchange implements Exchange {
  readonly cancellation = new Cancellation()
  readonly hangUp = this.cancellation
  kind: Kind = 'read'
  isPending = false
  readonly body: ServerHttp2Stream
  readonly headers: IncomingHttpHeaders
  readonly headBytes: number = 0
  extraBytes = 0
  isInBurst = false
  readonly #connection: Connection

  constructor(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, connection: Connection) {
    this.body = stream.on('error', ignoreError).on('timeout', () => this.abort())
    this.headers = headers
    this.#connection = connection
    for (const name in headers) {
      const value = String(headers[name])
      this.headBytes += name.length + value.length
      if (name !== ':path') headers[name] = value.trim()
    }
  }

  classify(isWatch: boolean): void {
    const count = this.#count(isWatch ? 'watches' : 'short')
    if (count > freeStreams) this.extraBytes = streamBytes
    this.isInBurst = !isWatch && count > burstStreams
  }

  /** Counts this stream until it closes, and returns the new count. */
  #count(group: keyof Connection['counts']): number {
    const { counts } = this.#connection
    this.onClose(() => counts[group]--)
    return ++counts[group]
  }

  get method(): string {
    return this.headers[':method'] ?? 'GET'
  }

  /** Node.js reads bytes as Latin-1. Unencoded ones mean UTF-8, as in Consul; HTTP/1.1 rejects them. */
  get target(): string {
    const path = this.headers[':path'] ?? '/'
    return path.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`)
  }

  get caller(): Caller {
    return this.#connection.caller
  }

  get fault(): ApiReply | undefined {
    const { refusal, settings } = this.#connection
    const { headerBytesMax } = settings
    return this.headBytes > headerBytesMax ? textReply(431, headersTooLarge(headerBytesMax)) : refusal
  }

  /** In HTTP/2, a request can have a body without a header that announces it. */
  get hasBody(): boolean {
    return !this.body.endAfterHeaders
  }

  /** The body of a stream that the client has reset ends like any other. */
  get isBodyComplete(): boolean {
    return !this.body.closed && !this.body.destroyed
  }

  begin(): ApiReply | undefined {
    this.isPending = true
    if (this.kind !== 'write') this.body.resume()
    else if (this.headers.expect?.toLowerCase() === '100-continue' && this.isBodyComplete)
      this.body.additionalHeaders({ ':status': constants.HTTP_STATUS_CONTINUE })
    // The first streams are exempt, because other programs may share the address.
    return this.kind === 'long' && this.extraBytes > 0 ? this.#countWaiting() : undefined
  }

  #countWaiting(): ApiReply | undefined {
    const { waiting, caller } = this.#connection
    const client = caller.remoteAddress ?? ''
    if (waiting.begin(client)) {
      this.onClose(() => waiting.end(client))
      return undefined
    }
    const setting = `${pipelinedMax} times limits.http_max_conns_per_client`
    const reason = `${waiting.max} blocking queries from this address are already waiting (${setting})`
    return errorReply(failure('api.busy', { reason }))
  }

  settle(): void {
    this.isPending = false
  }

  watchBody(): () => void {
    this.body.setTimeout(this.#connection.settings.stalledMs)
    return () => {
      if (!this.body.headersSent) this.body.setTimeout(0)
    }
  }

  onClose(run: () => void): void {
    if (this.body.destroyed) run()
    else this.body.once('close', run)
  }

  dropIfWaiting(): void {
    if (this.#count('rejected') > rejectedMax) this.body.close(constants.NGHTTP2_REFUSED_STREAM)
  }

  send(status: number, head: Head, body: Buffer): Promise<void> | undefined {
    const { stalledMs } = this.#connection.settings
    if (!this.#respond(status, head)) return undefined
    if (body.length > sliceBytes) return pump(this, this.body, slicesOf(body), stalledMs)
    this.body.end(body)
    return undefined
  }

  open(status: number, head: Head): Promise<Sink> {
    this.#respond(status, head)
    this.body.setTimeout(0)
    return Promise.resolve(this.body)
  }

  abort(): void {
    this.body.destroy(new Error('the response is incomplete'))
  }

  /** The client may leave its window closed, or its own side of the stream open. */
  finish(): void {
    this.settle()
    this.body.resume().setTimeout(this.#connection.settings.stalledMs)
  }

  /** False if no body can follow. */
  #respond(status: number, head: Head): boolean {
    const stream = this.body
    if (stream.closed || stream.destroyed) return false
    const headers: Record<string, string | number> = { ':status': status }
    for (let at = 0; at < head.length; at += 2) {
      const [name, value] = [(head[at] as string).toLowerCase(), head[at + 1] as string]
      if (!hopByHop.has(name))
        headers[name] = name === 'vary' && name in headers ? `${headers[name]}, ${value}` : value
    }
    stream.respond(headers)
    return !stream.writableEnded
  }
}

function* slicesOf(body: Buffer): Generator<Buffer> {
  for (let at = 0; at < body.length; at += sliceBytes) yield body.subarray(at, at + sliceBytes)
}
