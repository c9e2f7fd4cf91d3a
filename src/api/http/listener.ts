/** Converts HTTP requests to API requests, and replies to responses. */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { Server as SocketServer, type AddressInfo, type Socket } from 'node:net'
import { peerAddress, isStreamedText, type ApiReply, type ApiRequest } from '../../ports/request.ts'
import {
  socketHeader,
  type ClassifiedHandler,
  type ClassifiedRequest,
  type RouteFacts,
} from '../../ports/route.ts'
import type { Address } from '../../base/net/address.ts'
import { heldRequests, parsedFactor } from '../../base/system/held-requests.ts'
import { Cancellation } from '../../base/cancellation.ts'
import { ClientConnections } from '../../base/net/client-connections.ts'
import { RegistryError, failure, failures } from '../../base/failure.ts'
import { ownPart } from '../../base/own-text.ts'
import { descriptors, lacksDescriptor } from '../../base/files/descriptors.ts'
import { isApiPath } from '../routing/classify.ts'
import { scopeOf } from '../routing/scope.ts'
import type { RouteIndex } from '../routing/route-index.ts'
import { endHead, watchHeads } from './arriving-heads.ts'
import type { Audit } from './audit.ts'
import { takeToken } from './caller-token.ts'
import { closeWith, Connections, offerFirst, type PendingRequest, type UnderWay } from './connections.ts'
import { guard, usualRules, type Guard, type HttpRules } from './http-rules.ts'
import { cannotListen, type Place } from './place.ts'
import { BodyReader, incomingFile, repliedTo } from './request-body.ts'
import { cleanPath, isUnprintable, refuseLostName } from './request-path.ts'
import { emptyReply, errorReply, movedReply } from '../replies.ts'
import { sendReply, turnOf } from './send-reply.ts'
import { tokenHeader } from '../rights.ts'
import { clearSocketFile, giveRights } from './socket-file.ts'
import { stalledMsMax } from './stalled.ts'
import { TlsFront, type TlsFrontParts } from './tls-front.ts'
import { isOfPage, uiReply, type UiFiles } from './ui-files.ts'

export interface ListenerParts {
  /** Handles everything under `/v1/`. */
  readonly handler: ClassifiedHandler
  readonly routes: RouteIndex
  readonly ui?: UiFiles
  readonly audit?: Audit | undefined
}

export type ListenerSettings = Place & ConnectionSettings

export interface ConnectionSettings {
  /** Larger bodies are rejected with status 413. */
  readonly bodyBytesMax?: number
  /** Total size of all bodies being received. Beyond it, requests are rejected with status 429. */
  readonly arrivingBytesMax?: number
  readonly rules?: HttpRules
  /** Shared by all listeners that a limit applies to. */
  readonly clients?: ClientConnections
  /** For HTTPS. */
  readonly tls?: TlsFrontParts
  readonly timeLimits?: TimeLimits
  /** Gets each connection before anything is read from it. True if it has taken the connection. */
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
const usualPatience: TimeLimits = { headMs: 10_000, stalledMs: stalledMsMax }
/** After this time without data, the kernel checks whether the other host is still reachable. */
const keepAliveMs = 30_000
/** Time for pending responses to reach their clients when stopping. */
const graceMs = 2_000
const usualBodyBytesMax = 4 * 1_048_576
export const usualArrivingBytesMax = 256 * 1_048_576
/** Maximum number of pipelined requests. No real client sends more. */
const pipelinedMax = 64
const noHeaders: ApiRequest['headers'] = {}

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
  readonly #bodies: BodyReader
  readonly #timeLimits: TimeLimits
  readonly #rules: HttpRules
  readonly #guard: Guard | undefined
  /** Sent with every response; undefined if there are none. Headers of the handler take precedence. */
  readonly #headers: ApiReply['headers'] | undefined
  readonly #server: Server
  readonly #connections: Connections
  readonly #isFile: boolean
  readonly #tls: TlsFront | undefined
  /** The server only waits for connections that it has accepted itself. */
  readonly #adopted = new Set<Socket>()
  #stopping: Promise<void> | undefined
  /**
   * The responses that wait for the end of this turn of the event loop. They are sent together, so that their clients
   * wake up once. This saves a third of the time per response.
   */
  #batch: Batch | undefined

  constructor(parts: ListenerParts, settings: ConnectionSettings, clients: ClientConnections | undefined) {
    const { rules = usualRules, timeLimits = usualPatience } = settings
    const { bodyBytesMax = usualBodyBytesMax, arrivingBytesMax = usualArrivingBytesMax } = settings
    this.#parts = parts
    this.#isFile = 'file' in settings
    this.#timeLimits = timeLimits
    this.#bodies = new BodyReader({ bodyBytesMax, arrivingBytesMax, stalledMs: timeLimits.stalledMs })
    const { tls, handOver } = settings
    this.#connections = new Connections(tls ? undefined : clients)
    this.#rules = rules
    this.#guard = guard(rules)
    this.#headers = Object.keys(rules.headers).length > 0 ? rules.headers : undefined
    this.#server = createServer(
      {
        keepAliveTimeout: idleMsMax,
        headersTimeout: timeLimits.headMs,
        connectionsCheckingInterval: timeLimits.headMs / 2,
        requestTimeout: 0,
        keepAlive: true,
        keepAliveInitialDelay: keepAliveMs,
        maxHeaderSize: rules.headerBytesMax,
        // `#refusal` checks it, so that the audit log has these requests.
        requireHostHeader: false,
        // Requests without a body skip the life cycle of a stream, and emit no `end`.
        optimizeEmptyRequests: true,
      },
      (incoming, response) => this.#answer(incoming, response),
    )
    // As in Go, a client that closed its sending side, like `printf … | ncat`, can still read. Node's types lack this
    // option.
    Object.assign(this.#server, { httpAllowHalfOpen: true })
    this.#server.on('connection', watchHeads)
    this.#server.on('connection', (socket: Socket) => this.#connections.add(socket))
    // As RFC 9110 allows, unknown expectations are ignored. Node would answer them itself.
    this.#server.on('checkExpectation', (incoming, response) => this.#answer(incoming, response))
    // Without a listener, a failed `accept` would end the process.
    this.#server.on('error', (error) => lacksDescriptor(error) && descriptors.noteRefusal())
    this.#server.on('clientError', (error, socket) => this.#refuse(error, socket as Socket))
    // It counts the connections of each client itself, starting before the handshake.
    this.#tls = tls && new TlsFront(this.#server, tls, clients)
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
      if ('file' in place) giveRights(place.file, place.rights)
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
      void this.#connections.answersLeft().then(() => this.#server.close())
    }))
  }

  /** Uses callbacks, so that a plain read creates only one promise here. */
  #answer(incoming: IncomingMessage, response: ServerResponse): void {
    const underWay = this.#connections.requestsOn(incoming.socket)
    if (!endHead(incoming.socket) || !underWay) return void incoming.resume()
    underWay.lastAnswer = response
    const target = incoming.url?.startsWith('/') ? incoming.url : originForm(incoming.url ?? '/')
    const mark = target.indexOf('?')
    const path = mark < 0 ? target : ownPart(target.slice(0, mark), target)
    const query = mark < 0 ? '' : target.slice(mark + 1)
    const cancellation = new Cancellation()
    const route = isApiPath(path)
      ? this.#parts.routes.routeOf({ method: incoming.method ?? 'GET', path })
      : undefined
    const asked: Asked = { incoming, response, path, route, query, underWay, cancellation, kind: 'read' }
    const batch = (this.#batch ??= this.#newBatch())
    if (this.#parts.audit) asked.record = this.#parts.audit(auditedOf(asked))
    const noRoom = hold(asked)
    const finish = (answer: ApiReply): void => {
      // If the client can still read this, the request was cancelled because the agent stops.
      const reply =
        this.#stopping && answer.status === failures['api.cancelled'].status ? stoppingReply : answer
      // The client of a stream may still disconnect. Only snapshots and long lists end, like any other response.
      if (reply.stream) asked.kind = route?.isFile || isStreamedText(reply) ? 'read' : 'long'
      else underWay.remove(asked)
      // A batch would keep all refused requests of this turn in memory.
      if (batch === this.#batch && !noRoom) batch.push({ asked, reply })
      else this.#send(asked, reply)
    }
    const reply = noRoom ?? this.#refusal(asked) ?? this.#reply(asked)
    if (reply instanceof Promise) void reply.then(finish)
    else finish(reply)
  }

  #newBatch(): Batch {
    const batch: Batch = []
    setImmediate(() => {
      this.#batch = undefined
      for (const { asked, reply } of batch) this.#send(asked, reply)
      // A blocking query of this turn keeps the batch, but must not keep the responses of others.
      batch.length = 0
    })
    return batch
  }

  #send(asked: Asked, reply: ApiReply): void {
    const { incoming, response, query } = asked
    if (this.#stopping) response.shouldKeepAlive = false
    const sending = sendReply(
      response,
      this.#headers ? { ...reply, headers: { ...this.#headers, ...reply.headers } } : reply,
      {
        query,
        acceptEncoding: incoming.headers['accept-encoding'],
        stalledMs: this.#timeLimits.stalledMs,
        defaultPolicy: this.#rules.defaultPolicy ?? 'allow',
        onStatus: asked.record,
      },
    )
    if (sending) void sending.then(() => this.#sent(asked))
    else this.#sent(asked)
  }

  #sent(asked: Asked): void {
    const { incoming, response, underWay } = asked
    underWay.remove(asked)
    // The headers may have been created before the stop, and promised to keep the connection open.
    if (this.#stopping && response.shouldKeepAlive) incoming.socket.end()
    // Otherwise thousands of idle connections would each keep their last response in memory.
    if (response.writableLength === 0 && underWay.lastAnswer === response) underWay.lastAnswer = undefined
  }

  /** Complete requests are answered first. Otherwise the client would take the error for one of those answers. */
  #refuse(error: Error, socket: Socket): void {
    const underWay = this.#connections.requestsOn(socket)
    const answer = underWay?.lastAnswer
    const refuse = (): void => {
      if (!socket.writable) return void socket.destroy()
      const [status, text] = refusalOfMalformed(error, this.#rules)
      this.#parts.audit?.({ method: '', path: '', query: '', headers: noHeaders, caller: socket })(
        parseInt(status, 10),
      )
      closeWith(socket, status, text)
    }
    if (!underWay || !answer?.req.complete || answer.writableFinished) return refuse()
    if (!underWay.isMalformed) answer.once('close', refuse)
    underWay.isMalformed = true
  }

  /** Rejections that do not depend on the endpoint. */
  #refusal({ incoming, path, route, query }: Asked): ApiReply | undefined {
    const { method = 'GET', socket } = incoming
    if (incoming.headers.host === undefined && incoming.httpVersion === '1.1') return missingHost
    try {
      const clean = cleanPath(path)
      // The page reads its own URLs, which contain names as they are. It may be at `/`, and `//v1/kv/a` is no view of it.
      const isPage = !isApiPath(clean) && isOfPage(this.#parts.ui, path, this.#rules.uiPath)
      if (!isPage && this.#rules.refuseUnprintable && isUnprintable(path))
        return { ...emptyReply, status: 400 }
      if (!isPage && clean !== path) {
        refuseLostName(this.#parts.routes, { method, path }, clean)
        return movedReply(clean, query)
      }
      if (!this.#guard) return undefined
      // A disconnected client has no address any more, but its request may still take effect.
      const from = this.#isFile ? undefined : (socket.remoteAddress ?? '')
      return this.#guard({ method, path, route, from })
    } catch (error) {
      if (error instanceof RegistryError) return errorReply(error)
      throw error
    }
  }

  #reply(asked: Asked): ApiReply | Promise<ApiReply> {
    const { response, path, route, query, underWay } = asked
    if (!route) return uiReply(this.#parts.ui, path, this.#rules.uiPath)
    if (underWay.requests.length >= pipelinedMax) return tooManyAtOnce
    // Only reads may be processed out of order: a key that is written and then deleted must be gone.
    const isOrdered = route.isWrite || underWay.has('write')
    asked.kind = route.isWrite ? 'write' : query.includes('=') && waitsForNews.test(query) ? 'long' : 'read'
    underWay.requests.push(asked)
    if (isOrdered && !response.socket) return turnOf(response).then(() => this.#handle(asked, route))
    return this.#handle(asked, route)
  }

  #handle(asked: Asked, route: RouteFacts): Promise<ApiReply> {
    if (!route.isWrite) return this.#parts.handler(requestOf(asked, route, emptyReply.body))
    return route.isFile ? this.#handleFile(asked, route) : this.#handleBody(asked, route)
  }

  async #handleBody(asked: Asked, route: RouteFacts): Promise<ApiReply> {
    const body = await this.#bodies.read(asked.incoming)
    return Buffer.isBuffer(body) ? await this.#parts.handler(requestOf(asked, route, body)) : body
  }

  async #handleFile(asked: Asked, route: RouteFacts): Promise<ApiReply> {
    const file = incomingFile(asked.incoming, this.#timeLimits.stalledMs)
    const answer = await this.#parts.handler({ ...requestOf(asked, route, emptyReply.body), stream: file })
    const reply = repliedTo(file, answer)
    // The rest is read and discarded, so that the client receives the reason. An unfinished iterator would prevent that.
    asked.incoming.removeAllListeners('readable').resume()
    return reply
  }
}

/** Counts a long address and long headers until the response has left. Returns the refusal if too many are in progress. */
function hold({ incoming, response, path, query }: Asked): ApiReply | undefined {
  let bytes = path.length + parsedFactor * query.length
  for (const text of incoming.rawHeaders) bytes += text.length
  const held = heldRequests.hold(bytes)
  if (!held) return undefined
  const { socket } = incoming
  if (held instanceof Error) {
    // The refusal would wait behind another response, and keep its request as long.
    if (!response.socket) socket.destroy()
    return errorReply(held)
  }
  // A response that waits for its turn is not notified when its connection closes.
  socket.setMaxListeners(0).once('close', held)
  response.once('close', () => {
    socket.off('close', held)
    held()
  })
  return undefined
}

function requestOf(
  { incoming, path, query: sent, cancellation }: Asked,
  route: RouteFacts,
  body: Buffer,
): ClassifiedRequest {
  const { method = 'GET', socket: caller } = incoming
  const { token, query } = takeToken(sent, incoming.headers)
  const headers = headersRead(incoming, route, token)
  return {
    method,
    path,
    route,
    scope: scopeOf({ query, headers }),
    query,
    headers,
    body,
    cancellation,
    caller,
  }
}

const waitsForNews = /(^|&)(index|hash)=/

/** The headers that handlers use. */
const readNames = new Set([
  'accept',
  'cache-control',
  'last-event-id',
  'x-consul-namespace',
  'x-consul-partition',
  'x-proconsul-observer',
])

function headersRead(
  { headers, socket }: IncomingMessage,
  { wantsCallerAddress, wantsSocketAddress }: RouteFacts,
  token: string,
): ApiRequest['headers'] {
  const found: Record<string, string> = {}
  if (token !== '') found[tokenHeader] = token
  if (wantsCallerAddress) {
    found['x-forwarded-for'] = String(
      headers['x-forwarded-for'] ?? socket.remoteAddress?.replace(/^::ffff:/, '') ?? '',
    )
  }
  if (wantsSocketAddress) found[socketHeader] = peerAddress(socket.remoteAddress, { hasPort: false })
  for (const name in headers) if (readNames.has(name)) found[name] = String(headers[name])
  return found
}

type Batch = { readonly asked: Asked; readonly reply: ApiReply }[]

interface Asked extends PendingRequest {
  readonly incoming: IncomingMessage
  readonly response: ServerResponse
  readonly path: string
  /** Undefined for the web page. */
  readonly route: RouteFacts | undefined
  readonly query: string
  /** On the same connection. */
  readonly underWay: UnderWay
  /** Writes the audit log. */
  record?: ReturnType<Audit>
}

function auditedOf(asked: Asked): Parameters<Audit>[0] {
  const { method = 'GET', headers, socket } = asked.incoming
  const { token, query } = takeToken(asked.query, headers)
  return { method, path: asked.path, query, headers: { [tokenHeader]: token }, caller: socket }
}

const missingHost = errorReply(
  failure('api.bad-request', { reason: '400 Bad Request: missing required Host header' }),
)

const stoppingReply = errorReply(failure('agent.stopping'))

const tooManyAtOnce = errorReply(
  new RegistryError(
    'api.busy',
    429,
    `${pipelinedMax} requests of this connection are already waiting for their responses; open another connection`,
  ),
)

/** Requests through a proxy contain the whole URL. */
function originForm(url: string): string {
  return url.replace(/^https?:\/\/[^/?]*/i, '') || '/'
}

type ClientError = NodeJS.ErrnoException & { readonly reason?: string }

function refusalOfMalformed(
  error: ClientError,
  { headerBytesMax }: HttpRules,
): [status: string, text: string] {
  const { code, reason = error.message } = error
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT')
    return ['408 Request Timeout', 'the request took too long to arrive']
  if (code === 'HPE_HEADER_OVERFLOW') {
    const text = `the address and headers of a request are limited to ${headerBytesMax} bytes (http_config.max_header_bytes)`
    return ['431 Request Header Fields Too Large', text]
  }
  return ['400 Bad Request', `400 Bad Request: ${reason}`]
}
