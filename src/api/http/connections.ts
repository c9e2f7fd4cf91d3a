/** The connections of a listener, with their pending requests, which are cancelled when the connection closes. */
import type { EventEmitter } from 'node:events'
import type { Server, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { descriptors, shortageText } from '../../system/files/descriptors.ts'
import type { ClientConnections } from '../../net/client-connections.ts'
import type { Caller } from '../../ports/request.ts'
import type { Kind, PendingRequest } from './exchange.ts'

/** The pending requests of a connection: nearly always one, and never many. */
export class InFlightRequests {
  readonly requests: PendingRequest[] = []
  /** The response to the last request; undefined after it was sent. */
  lastAnswer: ServerResponse | undefined
  /** Invalid data followed the last request. It is rejected after that request was answered. */
  isMalformed = false
  /** A `StandInSocket` has taken over, so further errors of the connection's own parser mean nothing. */
  hasStandIn = false

  has(kind: Kind): boolean {
    return this.requests.some((request) => request.kind === kind)
  }

  remove(request: PendingRequest): void {
    const { requests } = this
    const at = requests.indexOf(request)
    if (at < 0) return
    requests[at] = requests.at(-1) as PendingRequest
    requests.pop()
  }
}

/** Time for a client to read why its connection is closed. */
export const closeDelayMs = 2_000

export class Connections {
  readonly #clients: ClientConnections | undefined
  readonly #inFlight = new Map<Socket, InFlightRequests>()

  /** `clients` is undefined if the limits were applied before, as for HTTPS. */
  constructor(clients: ClientConnections | undefined) {
    this.#clients = clients
  }

  /** Tracks a new connection until it closes, or rejects it and ignores its data. */
  add(socket: Socket): void {
    const refusal = this.#clients && admit(socket, this.#clients)
    if (refusal) return refuse(socket, refusal)
    this.track(socket)
  }

  /** Like `add`, for a connection that has passed the limits. */
  track(socket: Socket): void {
    const inFlight = new InFlightRequests()
    this.#inFlight.set(socket, inFlight)
    // A client that closed its sending side still receives quick responses. If it would have to wait, it has more
    // likely disconnected.
    socket.on('end', () => {
      if (inFlight.has('long')) socket.destroy()
      for (const { hangUp } of inFlight.requests) hangUp?.cancel()
    })
    socket.on('close', () => {
      this.#inFlight.delete(socket)
      for (const { cancellation, hangUp } of inFlight.requests) {
        cancellation.cancel()
        hangUp?.cancel()
      }
    })
  }

  /** Undefined for a connection that was rejected or has closed. */
  requestsOn(socket: Socket): InFlightRequests | undefined {
    return this.#inFlight.get(socket)
  }

  /** Blocking queries return the current state. All other requests finish soon. */
  cancelWaiting(): void {
    for (const inFlight of this.#inFlight.values()) {
      for (const { kind, cancellation } of inFlight.requests) if (kind === 'long') cancellation.cancel()
    }
  }

  /** Resolves when no complete response is still being sent to a slow client. */
  async answersLeft(): Promise<void> {
    for (const [socket, { lastAnswer }] of this.#inFlight) {
      if (!lastAnswer?.writableEnded || lastAnswer.writableFinished) continue
      await new Promise<void>((resolve) => {
        // A response that waits for its turn is not notified when its connection closes.
        for (const each of [lastAnswer, socket]) each.once('close', () => resolve())
      })
      return this.answersLeft()
    }
  }
}

/** From now on, `server` only handles the connections that `take` leaves to it. */
export function offerFirst(server: Server, take: (socket: Socket) => boolean | Promise<boolean>): void {
  const handlers = server.listeners('connection') as ((this: Server, socket: Socket) => void)[]
  // An HTTP server does not pass this option on to the server that it extends.
  Object.assign(server, { pauseOnConnect: true })
  server.removeAllListeners('connection')
  server.on('connection', (socket: Socket) => {
    const keepUnless = (isTaken: boolean): void => {
      if (isTaken) return
      for (const handle of handlers) handle.call(server, socket)
      socket.resume()
    }
    const taken = take(socket)
    if (taken instanceof Promise) void taken.then(keepUnless)
    else keepUnless(taken)
  })
}

export interface ConnectionRefusal {
  readonly status: string
  readonly text: string
  /** The client has exceeded its own limit. */
  readonly isOwnFault: boolean
}

/** Counts a new connection against the limits until it closes, or returns why it exceeds one. */
export function admit(
  socket: EventEmitter & Caller,
  clients: ClientConnections,
): ConnectionRefusal | undefined {
  const client = socket.remoteAddress ?? ''
  if (!clients.begin(client)) {
    const text =
      'Your IP is issuing too many concurrent connections, please rate limit your calls: ' +
      `${clients.maxOf(client)} are open (limits.http_max_conns_per_client)\n`
    return { status: '429 Too Many Requests', text, isOwnFault: true }
  }
  if (descriptors.admit(socket, 'http')) return void socket.on('close', () => clients.end(client))
  clients.end(client)
  return {
    status: '503 Service Unavailable',
    text: `${shortageText(descriptors.limit)}\n`,
    isOwnFault: false,
  }
}

/** Immediate, without waiting for a request, so that a silent client cannot hold the connection. */
function refuse(socket: Socket, { status, text }: ConnectionRefusal): void {
  closeWith(socket, status, text)
  // The response is already in the kernel, but some systems discard it when the connection is reset.
  if (!descriptors.admit(socket, 'refusal')) socket.destroy()
}

/** Responds to whatever the client sends, then closes the connection, even if the client keeps its side open. */
export function closeWith(socket: Duplex, status: string, text: string): void {
  const head = `HTTP/1.1 ${status}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n`
  socket.end(`${head}Content-Length: ${Buffer.byteLength(text)}\r\n\r\n${text}`)
  setTimeout(() => socket.destroy(), closeDelayMs).unref()
}
