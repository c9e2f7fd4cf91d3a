/**
 * Accepts connections in front of the gRPC server, and authenticates callers that use TLS. The server
 * name that a caller requests determines which certificates are used. So certificates derived from the
 * gossip key and configured ones work side by side.
 */
import { constants } from 'node:crypto'
import type { Socket } from 'node:net'
import type { SecureContext, Server, TlsOptions, TLSSocket } from 'node:tls'
import type { Logger } from '../base/logger.ts'
import { rawSocketOf } from '../system/node-internals/sockets.ts'
import { stopAll } from '../base/stop.ts'
import { createTlsServer } from '../net/tls/sockets.ts'
import { fingerprintOf, poolOf, type PoolName } from './agent-name.ts'
import { newcomer, type Credentials } from './credentials.ts'
import type { HandshakeQueue } from './handshake-queue.ts'
import { causeOf, clientOf, Refusals } from './refusals.ts'

interface GateParts {
  readonly credentials: Credentials
  readonly log: Logger
  readonly handshakeMs: number
  readonly handshakes: Pick<HandshakeQueue, 'finish'>
  /** Passes the decrypted connection to the gRPC server. */
  readonly admit: (socket: Socket) => void
  /** Like `admit`, for clients that request a certificate. Undefined if this agent issues none. */
  readonly admitNewcomer?: ((socket: Socket) => void) | undefined
}

/** How a connection was authenticated. */
type Origin =
  | { readonly how: 'plain text' | 'without certificate' | 'configured certificate' }
  | { readonly how: 'guest list'; readonly check: () => string | undefined }
  | {
      readonly how: 'gossip key'
      readonly pool: PoolName
      /** Fingerprint of the agent's public key, which stays the same when the gossip key changes. */
      readonly agent: string
      /** All CAs that have issued a certificate for this key, on this connection or later ones. */
      readonly issuers: Set<string>
    }

/** The first byte of a TLS handshake. HTTP/2 in plain text starts with `P`. */
const handshakeByte = 0x16
/**
 * Connections that violate new rules are closed one by one within this
 * time. Otherwise Raft would lose its leader.
 */
const closingMs = 10_000
/** Hosts enrol by the hundred, and each review visits all connections. */
const guestsChangeMs = 250

export class TlsGate {
  readonly #parts: GateParts
  readonly #refusals: Refusals
  readonly #tls: Server
  readonly #open = new Map<Socket, Origin>()
  readonly #closing = new WeakSet<Socket>()
  /** The certificates that were in force when each handshake began. */
  readonly #beganWith = new WeakMap<Socket, SecureContext | undefined>()

  constructor(parts: GateParts) {
    this.#parts = parts
    this.#refusals = new Refusals(parts.log, 'the server port')
    const options = {
      ...this.#fallback(),
      SNICallback: (name: string, done: (error: null, context?: SecureContext) => void) =>
        done(null, this.#contextFor(name)),
      handshakeTimeout: parts.handshakeMs,
      requestCert: true,
      // Checked in `#onHandshake`, which can log the reason.
      rejectUnauthorized: false,
      ALPNProtocols: ['h2'],
    }
    this.#tls = createTlsServer(options, (socket) => this.#onHandshake(socket))
    this.#tls.on('tlsClientError', (error, socket) => {
      // A timeout does not close the socket.
      socket.destroy()
      this.#refusals.add(clientOf(socket), causeOf(error))
    })
  }

  /** The returned function stops it. */
  start(): () => void {
    const { credentials } = this.#parts
    let timer: NodeJS.Timeout | undefined
    const review = (): void => {
      timer = undefined
      this.#reviewGuests()
    }
    return stopAll([
      credentials.onChange(() => this.#review()),
      credentials.guests?.changes.add(() => void (timer ??= setTimeout(review, guestsChangeMs))),
      () => clearTimeout(timer),
    ])
  }

  /** `start`: the first bytes. The socket is paused. */
  take(socket: Socket, start: Buffer): void {
    socket.unshift(start)
    this.#beganWith.set(socket, this.#parts.credentials.incoming)
    if (start[0] === handshakeByte) this.#tls.emit('connection', socket)
    else if (this.#parts.credentials.isClosed()) this.#refuse(socket, noTls)
    else this.#admit(socket, { how: 'plain text' })
  }

  /** Called when keys or certificates have changed. */
  #review(): void {
    const { credentials } = this.#parts
    this.#tls.setSecureContext(this.#fallback())
    for (const [socket, origin] of this.#open) {
      if (origin.how === 'gossip key') {
        const identity = credentials.identityOf(origin.pool)
        const isKnown = [...origin.issuers].some((issuer) => identity?.trusts(issuer))
        if (!isKnown) this.#refuse(socket, 'its gossip key was removed')
        else if (credentials.settings?.verifyIncoming) this.#closeLater(socket)
      }
    }
    this.#endPlainText()
    this.#reviewGuests()
  }

  #reviewGuests(): void {
    for (const [socket, origin] of this.#open) {
      const reason = origin.how === 'guest list' ? origin.check() : undefined
      if (reason) this.#refuse(socket, reason)
    }
  }

  #endPlainText(): void {
    const { credentials } = this.#parts
    for (const [socket, { how }] of this.#open) {
      const isUnauthenticated = how === 'plain text' || how === 'without certificate'
      if (isUnauthenticated && credentials.isClosed()) this.#closeLater(socket)
    }
  }

  /** For callers without a known server name. Supports the oldest version of TLS that any caller may use. */
  #fallback(): TlsOptions {
    const { incomingOptions } = this.#parts.credentials
    // A resumed session would contain no certificate.
    const secureOptions = constants.SSL_OP_NO_TICKET
    return { ...(incomingOptions ?? { minVersion: 'TLSv1.3' }), secureOptions }
  }

  #contextFor(name: string): SecureContext | undefined {
    const { credentials } = this.#parts
    const pool = poolOf(name)
    return pool ? credentials.identityOf(pool)?.context : credentials.incoming
  }

  #onHandshake(socket: TLSSocket): void {
    socket.on('error', () => {})
    const { admitNewcomer, credentials } = this.#parts
    const { guests } = credentials
    if (nameOf(socket).startsWith(newcomer)) {
      if (guests) return this.#inTurn(socket, () => guests.admitNewcomer(socket))
      if (admitNewcomer) return this.#inTurn(socket, admitNewcomer)
      return this.#refuse(socket, 'it requests a certificate, and auto_encrypt.allow_tls is not set here')
    }
    const origin = this.#authenticate(socket)
    if (typeof origin === 'string') return this.#refuse(socket, origin)
    if (origin.how === 'gossip key') this.#addIssuers(origin)
    if (socket.alpnProtocol === false) {
      this.#parts.log.debug('an agent has presented its new certificate', { client: socket.remoteAddress })
      return void socket.end()
    }
    this.#admit(socket, origin)
  }

  /** Returns the reason if the connection is rejected. */
  #authenticate(socket: TLSSocket): Origin | string {
    const { credentials } = this.#parts
    const { settings, guests } = credentials
    if (guests) {
      const certificate = socket.getPeerX509Certificate()
      if (!certificate) return 'it has no certificate'
      // Otherwise a caller could delay its handshake until its key has been dropped, and then stay.
      if (socket.authorized && this.#beganWith.get(rawSocketOf(socket)) !== credentials.incoming)
        return 'the cluster key changed during the handshake; it will try again'
      const check = guests.checkOf(certificate, socket.authorized)
      const refusal = check()
      // gRPC hides the certificate of any other socket, and the rules behind it would take a host for an unknown agent.
      socket.authorized = refusal === undefined
      return refusal ?? { how: 'guest list', check }
    }
    const pool = poolOf(nameOf(socket))
    const cause = socket.authorized ? undefined : causeOf(socket.authorizationError)
    if (pool) {
      if (settings?.verifyIncoming)
        return 'its certificate is derived from a gossip key, and verify_incoming is set here; set verify_outgoing there'
      const { issuer, publicKey } = socket.getPeerX509Certificate() ?? {}
      if (cause !== undefined || !issuer || !publicKey) return `it has none of our gossip keys: ${cause}`
      // The keys may have changed during the handshake.
      if (!credentials.identityOf(pool)?.trusts(issuer)) return 'its gossip key was removed'
      return { how: 'gossip key', pool, agent: fingerprintOf(publicKey), issuers: new Set([issuer]) }
    }
    if (!settings) return 'it expects a configured certificate, and this agent has none'
    if (cause === undefined) return { how: 'configured certificate' }
    return credentials.isClosed() ? cause : { how: 'without certificate' }
  }

  /**
   * A caller with this certificate has a current key, so its older
   * connections can stay open when their key is removed.
   */
  #addIssuers({ pool, agent, issuers }: Origin & { readonly how: 'gossip key' }): void {
    for (const origin of this.#open.values()) {
      if (origin.how !== 'gossip key' || origin.agent !== agent || origin.pool !== pool) continue
      for (const issuer of issuers) origin.issuers.add(issuer)
    }
  }

  #admit(socket: Socket, origin: Origin): void {
    this.#open.set(socket, origin)
    socket.on('close', () => this.#open.delete(socket))
    this.#inTurn(socket, this.#parts.admit)
  }

  /** Setting up HTTP/2 and gRPC costs as much as the handshake, so it is paced too. */
  #inTurn(socket: Socket, admit: (socket: Socket) => void): void {
    this.#parts.handshakes.finish(socket, () => admit(socket))
  }

  #refuse(socket: Socket, reason: string): void {
    this.#refusals.add(socket.remoteAddress ?? '', reason)
    socket.destroy()
  }

  #closeLater(socket: Socket): void {
    if (this.#closing.has(socket)) return
    this.#closing.add(socket)
    setTimeout(() => socket.destroy(), Math.random() * closingMs).unref()
  }
}

/** Returns the server name that the caller requested. */
function nameOf(socket: TLSSocket): string {
  return (socket as unknown as { readonly servername: string | false }).servername || ''
}

const noTls = 'it does not use TLS; it may have neither our gossip key nor a certificate'
