/** Admits connections from Consul agents. The first byte selects the protocol. If that is TLS, another such byte follows inside. */
import { constants } from 'node:crypto'
import type { Socket } from 'node:net'
import type { Server, TlsOptions, TLSSocket } from 'node:tls'
import type { Logger } from '../base/logger.ts'
import { createTlsServer } from '../net/tls/sockets.ts'
import type { Credentials } from '../rpc/credentials.ts'
import { causeOf, clientOf, Refusals } from '../rpc/refusals.ts'

export interface EntranceParts {
  readonly credentials: Pick<Credentials, 'settings' | 'incomingOptions' | 'onNewCertificates'>
  readonly log: Logger
  readonly handshakeMs: number
  /** Resolves with the reason why this host cannot connect; undefined if it can. */
  readonly refusal: (host: string, caller: Authenticity) => Promise<string | undefined>
  /** Like `refusal`, based on the settings alone. Connections are closed when stricter settings are loaded. */
  readonly rule: (caller: Authenticity) => string | undefined
  /** `type` is the byte that selects the protocol. The socket is paused. */
  readonly admit: (socket: Socket, type: number) => void
}

/** Whether a caller has presented a certificate that we trust. */
export type Authenticity = 'certificate' | 'unknown'

const tlsType = 3
const reviewMs = 10_000

export class ConnectionAcceptor {
  readonly #parts: EntranceParts
  readonly #refusals: Refusals
  readonly #tls: Server

  constructor(parts: EntranceParts) {
    this.#parts = parts
    this.#refusals = new Refusals(parts.log, 'the server port')
    this.#tls = createTlsServer(
      {
        ...this.#options(),
        handshakeTimeout: parts.handshakeMs,
        requestCert: true,
        rejectUnauthorized: false,
      },
      (socket) => this.#takeSecure(socket),
    )
    this.#tls.on('tlsClientError', (error, socket) => {
      socket.destroy()
      this.#refusals.add(clientOf(socket), causeOf(error))
    })
    parts.credentials.onNewCertificates(() => this.#tls.setSecureContext(this.#options()))
  }

  /** `start`: the first bytes. The socket is paused. */
  take(socket: Socket, start: Buffer): void {
    const [type] = start
    if (start.length > 1) socket.unshift(start.subarray(1))
    if (type !== tlsType) this.#admit(socket, type as number, 'unknown')
    else if (this.#parts.credentials.settings) this.#tls.emit('connection', socket)
    else this.refuse(socket, 'it uses TLS, and this server has no certificate; set cert_file and key_file')
  }

  refuse(socket: Socket, reason: string): void {
    this.report(socket, reason)
    socket.destroy()
  }

  /** Logs why a connection is being closed. */
  report(socket: Socket, reason: string): void {
    this.#refusals.add(socket.remoteAddress ?? '', reason)
  }

  #options(): TlsOptions {
    // A resumed session would contain no certificate.
    return { ...this.#parts.credentials.incomingOptions, secureOptions: constants.SSL_OP_NO_TICKET }
  }

  #takeSecure(socket: TLSSocket): void {
    socket.on('error', () => {})
    const { credentials, handshakeMs } = this.#parts
    if (!socket.authorized && credentials.settings?.verifyIncoming)
      return this.refuse(socket, causeOf(socket.authorizationError))
    const silent = handshakeMs > 0 && setTimeout(() => socket.destroy(), handshakeMs)
    socket.once('data', (start: Buffer) => {
      if (silent) clearTimeout(silent)
      socket.pause()
      if (start.length > 1) socket.unshift(start.subarray(1))
      this.#admit(socket, start[0] as number, socket.authorized ? 'certificate' : 'unknown')
    })
  }

  #admit(socket: Socket, type: number, caller: Authenticity): void {
    void this.#parts.refusal(socket.remoteAddress ?? '', caller).then((reason) => {
      if (socket.destroyed) return
      if (reason !== undefined) return this.refuse(socket, reason)
      this.#review(socket, caller)
      this.#parts.admit(socket, type)
    })
  }

  #review(socket: Socket, caller: Authenticity): void {
    const timer = setInterval(() => {
      const reason = this.#parts.rule(caller)
      if (reason !== undefined) this.refuse(socket, reason)
    }, reviewMs).unref()
    socket.on('close', () => clearInterval(timer))
  }
}
