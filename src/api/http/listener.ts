/** Accepts connections on one address, and closes them gracefully on shutdown. */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { Server as SocketServer, type AddressInfo, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { allowHalfOpen } from '../../system/node-internals/http-server.ts'
import type { Address } from '../../base/address.ts'
import { ClientConnections } from '../../net/client-connections.ts'
import { failure } from '../../base/failure.ts'
import { descriptors, lacksDescriptor } from '../../system/files/descriptors.ts'
import { endHead, watchHeads } from './arriving-heads.ts'
import { closeWith, Connections, offerFirst } from './connections.ts'
import { headersTooLarge, defaultRules, type HttpRules } from './http-rules.ts'
import { Http1Exchange } from './http1.ts'
import { Http2Connections } from './http2.ts'
import { cannotListen, type ListenAddress } from './listen-address.ts'
import { Responder, type ListenerParts } from './responder.ts'
import { clearSocketFile, setSocketPermissions } from './socket-file.ts'
import { stalledMsMax } from './stalled.ts'
import { TlsFront, type TlsFrontParts } from './tls-front.ts'
import { escapedRequest, StandInSocket } from './unescaped-target.ts'

export type { ListenerParts }

/** `remedy` is the advice if the address is not available. */
export type ListenerSettings = ListenAddress & ConnectionSettings & { readonly remedy?: string }

export interface ConnectionSettings {
  /** Larger bodies are rejected with status 413. */
  readonly bodyBytesMax?: number
  readonly ordinaryBodyBytesMax?: number
  readonly rules?: HttpRules
  /** Shared by all listeners that a limit applies to. */
  readonly clients?: ClientConnections
  /** For HTTPS. */
  readonly tls?: TlsFrontParts
  /** Only applies if `tls` is set. */
  readonly offersHttp2?: boolean
  readonly timeLimits?: TimeLimits
  /** Called with each connection before anything is read from it. Returns true if it has taken over the connection. */
  readonly handOver?: ((socket: Socket) => boolean | Promise<boolean>) | undefined
}

/** Time limits of a connection, in milliseconds. */
export interface TimeLimits {
  /** Time to receive the headers of a request. */
  readonly headMs: number
  /** Time without progress while sending or receiving a body. */
  readonly stalledMs: number
}

export interface Listener {
  /** For a Unix domain socket, its path as `host` and no port. */
  readonly address: Address
  /** Stops accepting connections, lets blocking queries return the current state, and closes every connection. */
  stop(): Promise<void>
}

/** Longer than clients keep idle connections, so that the client closes them. */
const idleMsMax = 180_000
const defaultTimeLimits: TimeLimits = { headMs: 10_000, stalledMs: stalledMsMax }
/** After this time without data, the kernel checks whether the other host is still reachable. */
const keepAliveMs = 30_000
/** Time for pending responses to reach their clients when stopping. */
const graceMs = 2_000
const defaultBodyBytesMax = 4 * 1_048_576

/** Rejects with `agent.cannot-start` if the address is not available. */
export async function startListener(parts: ListenerParts, settings: ListenerSettings): Promise<Listener> {
  const listener = new HttpListener(
    parts,
    settings,
    settings.clients ?? new ClientConnections(() => Infinity),
  )
  await listener.listen(settings)
  return listener
}

/** For connections that another thread has accepted, and counted against the limits. */
export function adoptingListener(
  parts: ListenerParts,
  settings: ConnectionSettings,
): Pick<HttpListener, 'adopt' | 'stop'> {
  return new HttpListener(parts, settings, undefined).withoutPort()
}

class HttpListener implements Listener {
  readonly #parts: ListenerParts
  readonly #responder: Responder
  readonly #rules: HttpRules
  readonly #server: Server
  /** Node's own handler of new connections. */
  readonly #attachParser: (this: Server, socket: Socket) => void
  readonly #connections: Connections
  readonly #http2: Http2Connections | undefined
  readonly #tls: TlsFront | undefined
  /** The server only waits for connections that it has accepted itself. */
  readonly #adopted = new Set<Socket>()
  #stopping: Promise<void> | undefined

  constructor(parts: ListenerParts, settings: ConnectionSettings, clients: ClientConnections | undefined) {
    const { rules = defaultRules, timeLimits = defaultTimeLimits } = settings
    const { bodyBytesMax = defaultBodyBytesMax, ordinaryBodyBytesMax } = settings
    this.#parts = parts
    const { tls, handOver, offersHttp2 } = settings
    const { stalledMs } = timeLimits
    const isFile = 'file' in settings
    const responder = new Responder(parts, { rules, stalledMs, isFile, bodyBytesMax, ordinaryBodyBytesMax })
    this.#responder = responder
    this.#connections = new Connections(tls ? undefined : clients)
    this.#rules = rules
    const connectionsMax = (): number => clients?.max ?? Infinity
    const ofHttp2 = { ...timeLimits, idleMs: idleMsMax, headerBytesMax: rules.headerBytesMax, connectionsMax }
    this.#http2 = offersHttp2
      ? new Http2Connections((exchange) => responder.answer(exchange), ofHttp2)
      : undefined
    this.#server = createServer(
      {
        keepAliveTimeout: idleMsMax,
        headersTimeout: timeLimits.headMs,
        connectionsCheckingInterval: timeLimits.headMs / 2,
        requestTimeout: 0,
        keepAlive: true,
        keepAliveInitialDelay: keepAliveMs,
        maxHeaderSize: rules.headerBytesMax,
        // The exchange checks it, so that the audit log has these requests.
        requireHostHeader: false,
        // Requests without a body skip the life cycle of a stream, and emit no `end`.
        optimizeEmptyRequests: true,
      },
      (incoming, response) => this.#answer(incoming, response),
    )
    this.#attachParser = this.#server.listeners('connection')[0] as (socket: Socket) => void
    // As in Go, a client that closed its sending side, like `printf … | ncat`, can still read.
    allowHalfOpen(this.#server)
    this.#server.on('connection', watchHeads)
    this.#server.on('connection', (socket: Socket) => this.#connections.add(socket))
    // As RFC 9110 allows, unknown expectations are ignored. Node would answer them itself.
    this.#server.on('checkExpectation', (incoming, response) => this.#answer(incoming, response))
    // Without a listener, a failed `accept` would crash the process.
    this.#server.on('error', (error) => lacksDescriptor(error) && descriptors.noteRefusal())
    this.#server.on('clientError', (error, socket) => this.#refuse(error, socket as Socket))
    // The TLS front counts each client's connections itself, starting before the handshake.
    this.#tls = tls && new TlsFront(this.#server, tls, clients, this.#http2)
    if (handOver) offerFirst(this.#server, handOver)
  }

  get address(): Address {
    const place = this.#server.address() as AddressInfo | string
    return typeof place === 'string' ? { host: place, port: 0 } : { host: place.address, port: place.port }
  }

  async listen(place: ListenerSettings): Promise<void> {
    try {
      if ('file' in place) clearSocketFile(place.file)
      this.#server.listen('file' in place ? { path: place.file } : { host: place.host, port: place.port })
      await once(this.#server, 'listening')
      if ('file' in place) setSocketPermissions(place.file, place.rights)
    } catch (error) {
      await this.stop()
      throw failure('agent.cannot-start', {
        reason: cannotListen(place, this.#tls !== undefined, error as Error),
      })
    }
  }

  withoutPort(): this {
    // Only then does Node.js track connections, and limit the time for their headers.
    this.#server.emit('listening')
    return this
  }

  adopt(socket: Socket): void {
    this.#adopted.add(socket.once('close', () => this.#adopted.delete(socket)))
    this.#server.emit('connection', socket)
  }

  stop(): Promise<void> {
    this.#responder.isStopping = true
    return (this.#stopping ??= new Promise((resolve) => {
      const impatient = setTimeout(() => {
        this.#server.closeAllConnections()
        this.#tls?.end()
      }, graceMs)
      // The HTTP server's own method also closes idle connections, and counts those whose response is still being sent
      // as idle.
      SocketServer.prototype.close.call(this.#server, async () => {
        for (const socket of this.#adopted) await new Promise((closed) => socket.once('close', closed))
        clearTimeout(impatient)
        this.#tls?.end()
        resolve()
      })
      this.#connections.cancelWaiting()
      this.#http2?.stop()
      void this.#connections.answersLeft().then(() => this.#server.close())
    }))
  }

  #answer(incoming: IncomingMessage, response: ServerResponse): void {
    const inFlight = this.#connections.requestsOn(incoming.socket)
    if (!endHead(incoming.socket) || !inFlight) return void incoming.resume()
    if (incoming.socket instanceof StandInSocket) response.shouldKeepAlive = false
    this.#responder.answer(new Http1Exchange(response, inFlight, this.#responder))
  }

  /** Returns whether the request lacked only percent-encoding, and is now being handled. */
  #parseEscaped({ code, rawPacket, bytesParsed }: ClientError, socket: Socket): boolean {
    const request = code === 'HPE_INVALID_URL' && rawPacket && escapedRequest(rawPacket, bytesParsed)
    if (!request || !socket.writable) return false
    const standIn = new StandInSocket(socket, request) as Duplex as Socket
    this.#attachParser.call(this.#server, standIn)
    this.#connections.track(standIn)
    return true
  }

  /** Complete requests are answered first. Otherwise the client would mistake the error for one of those responses. */
  #refuse(error: Error, socket: Socket): void {
    const inFlight = this.#connections.requestsOn(socket)
    const answer = inFlight?.lastAnswer
    // The stand-in would not wait for an earlier response.
    const isIdle = inFlight && !inFlight.isMalformed && (answer?.writableFinished ?? true)
    if (isIdle) inFlight.hasStandIn ||= this.#parseEscaped(error, socket)
    if (inFlight?.hasStandIn) return
    const refuse = (): void => {
      if (!socket.writable) return void socket.destroy()
      const [status, text] = refusalOfMalformed(error, this.#rules)
      this.#parts.audit?.({ method: '', path: '', query: '', headers: {}, caller: socket })(
        parseInt(status, 10),
      )
      closeWith(socket, status, text)
    }
    if (!inFlight || !answer?.req.complete || answer.writableFinished) return refuse()
    if (!inFlight.isMalformed) answer.once('close', refuse)
    inFlight.isMalformed = true
  }
}

type ClientError = NodeJS.ErrnoException & {
  readonly reason?: string
  readonly rawPacket?: Buffer
  readonly bytesParsed?: number
}

function refusalOfMalformed(
  error: ClientError,
  { headerBytesMax }: HttpRules,
): [status: string, text: string] {
  const { code, reason = error.message } = error
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT')
    return ['408 Request Timeout', 'the request took too long to arrive']
  if (code === 'HPE_HEADER_OVERFLOW')
    return ['431 Request Header Fields Too Large', headersTooLarge(headerBytesMax)]
  const remedy = code === 'HPE_INVALID_URL' ? '; use percent-encoding in the URL, such as %C3%A9 for é' : ''
  return ['400 Bad Request', `400 Bad Request: ${reason}${remedy}`]
}
