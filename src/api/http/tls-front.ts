/** Accepts TLS connections for an HTTP server, with the current certificates. */
import type { Server as HttpServer } from 'node:http'
import type { Socket } from 'node:net'
import type { Server as TlsServer, TlsOptions, TLSSocket } from 'node:tls'
import { descriptors } from '../../system/files/descriptors.ts'
import type { ClientConnections } from '../../net/client-connections.ts'
import type { Logger } from '../../base/logger.ts'
import { rawSocketOf, readNextTurn } from '../../system/node-internals/sockets.ts'
import { createTlsServer } from '../../net/tls/sockets.ts'
import type { TlsSettings, TlsSource } from '../../ports/tls.ts'
import { HandshakeQueue } from '../../rpc/handshake-queue.ts'
import { causeOf, clientOf, Refusals } from '../../rpc/refusals.ts'
import { contextOptions } from '../../rpc/tls-options.ts'
import { admit, closeWith, type ConnectionRefusal } from './connections.ts'
import type { Http2Connections } from './http2.ts'

export interface TlsFrontParts {
  /** Listeners with the same `ticketKeys` resume each other's sessions. The keys must change with the settings. */
  readonly source: TlsSource & { readonly ticketKeys?: Buffer | undefined }
  /** Clients that have not finished the handshake by then are disconnected. */
  readonly handshakeMs: number
  /** Logs why clients were rejected, because they often only see a closed connection. */
  readonly log: Logger
}

const tooManyNew = 'too many clients are connecting at once'
const tooSlow = causeOf('ERR_TLS_HANDSHAKE_TIMEOUT')

type TakeConnection = (this: HttpServer, socket: Socket) => void

export class TlsFront {
  readonly #parts: TlsFrontParts
  readonly #clients: ClientConnections | undefined
  readonly #offersHttp2: boolean
  readonly #refusals: Refusals
  /** Includes connections during the handshake. */
  readonly #open = new Set<Socket>()
  /** Connections beyond a limit, which get a handshake only to learn the reason. */
  readonly #refused = new WeakMap<Socket, ConnectionRefusal>()
  readonly #handshakes = new HandshakeQueue((socket) => this.#close(socket, tooManyNew))
  readonly #admit: (socket: TLSSocket) => void
  readonly #forget: () => void
  /** Undefined while there is no certificate. */
  #tls: TlsServer | undefined

  /** From now on, `server` only receives connections after a successful handshake. Without `clients`, it applies no limits. */
  constructor(
    server: HttpServer,
    parts: TlsFrontParts,
    clients: ClientConnections | undefined,
    http2?: Http2Connections,
  ) {
    this.#parts = parts
    this.#offersHttp2 = http2 !== undefined
    this.#clients = clients
    this.#refusals = new Refusals(parts.log, 'the HTTPS port')
    const takers = server.listeners('connection') as TakeConnection[]
    this.#admit = (socket) => {
      socket.allowHalfOpen = true
      socket.on('error', () => {})
      const refusal = this.#refused.get(rawSocketOf(socket))
      this.#handshakes.finish(socket, () => {
        // The client closed it unused while it waited, and its next owner would never see that event.
        if (socket.readableEnded) socket.destroy()
        else if (socket.alpnProtocol === 'h2') http2?.add(socket, refusal)
        else if (refusal) closeWith(socket.resume(), refusal.status, refusal.text)
        else for (const take of takers) take.call(server, socket)
      })
    }
    server.removeAllListeners('connection')
    server.on('connection', (socket: Socket) => this.#take(socket))
    this.#renew()
    this.#forget = parts.source.onChange(() => this.#renew())
  }

  /** Closes all connections. */
  end(): void {
    this.#forget()
    for (const socket of this.#open) socket.destroy()
  }

  /**
   * Each change gets a new TLS server: all settings take effect, and old sessions cannot be resumed. Open connections
   * keep their certificate.
   */
  #renew(): void {
    const { source, handshakeMs } = this.#parts
    if (source.current?.certificate === undefined) return void (this.#tls = undefined)
    const options = {
      ...optionsFor(source.current, this.#offersHttp2),
      handshakeTimeout: handshakeMs,
      ticketKeys: source.ticketKeys,
    }
    this.#tls = createTlsServer(options, this.#admit)
    this.#tls.on('tlsClientError', (error, socket) => this.#refuse(error, socket))
  }

  #take(socket: Socket): void {
    if (!this.#tls) return this.#close(socket, 'this agent has no certificate for HTTPS yet')
    const refusal = this.#clients && admit(socket, this.#clients)
    if (refusal) {
      // A client beyond its own limit gets no handshake, or it could cause any number of them.
      if (refusal.isOwnFault || !descriptors.admit(socket, 'refusal')) return void socket.destroy()
      this.#refused.set(socket, refusal)
    }
    this.#open.add(socket)
    // Otherwise a client that disconnects during the handshake would hold its connection until the timeout.
    socket.allowHalfOpen = false
    socket.on('error', () => {})
    socket.on('close', () => this.#open.delete(socket))
    this.#queue(socket)
  }

  /** Only connections that have sent something take a place in the queue. */
  #queue(socket: Socket): void {
    const { handshakeMs } = this.#parts
    const expire = (): void => this.#close(socket, socket.bytesRead > 0 ? tooManyNew : tooSlow)
    // 0 means no limit, as in Consul.
    const late = handshakeMs > 0 ? setTimeout(expire, handshakeMs) : undefined
    socket.on('close', () => clearTimeout(late))
    socket.once('data', (first: Buffer) => {
      socket.pause().unshift(first)
      const start = (): void => {
        clearTimeout(late)
        if (!this.#tls?.emit('connection', socket)) socket.destroy()
        // A handshake that starts from the queue completes its first write a turn later, and Node.js drops an alert that arises
        // before then. A fast client without a certificate would only see its connection close.
        else if (this.#parts.source.current?.verifyIncoming) readNextTurn(socket)
      }
      this.#handshakes.add({ socket, isServer: false, start })
    })
  }

  #close(socket: Socket, reason: string): void {
    this.#refusals.add(socket.remoteAddress ?? '', reason)
    socket.destroy()
  }

  #refuse(error: Error, socket: TLSSocket): void {
    this.#refusals.add(clientOf(socket), causeOf(socket.authorizationError ?? error))
    // Node.js does not close it after a timeout.
    socket.destroy()
  }
}

function optionsFor(settings: TlsSettings, offersHttp2: boolean): TlsOptions {
  const { verifyIncoming, ciphers } = settings
  // Browsers close an HTTP/2 connection that uses any other kind of cipher suite (RFC 9113, section 9.2.2).
  const hasOnlyAead = ciphers?.split(':').every((name) => /GCM|CHACHA20/.test(name)) ?? true
  return {
    ...contextOptions(settings),
    requestCert: verifyIncoming,
    rejectUnauthorized: verifyIncoming,
    ALPNProtocols: offersHttp2 && hasOnlyAead ? ['h2', 'http/1.1'] : ['http/1.1'],
  }
}
