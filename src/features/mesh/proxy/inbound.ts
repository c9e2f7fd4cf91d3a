/** Connections from other services: mutual TLS, intentions, and then the local service. */
import type { Socket } from 'node:net'
import { Cancellation } from '../../../base/cancellation.ts'
import { dial } from '../../../net/dial/connect.ts'
import type { Server, TLSSocket } from 'node:tls'
import { createTlsServer } from '../../../net/tls/sockets.ts'
import { decideConnection } from '../intentions/decision.ts'
import type { SidecarState } from '../watch/proxy-state.ts'
import { formatSocket, type InboundPlan } from './plan.ts'
import { abort, ignore, relay, resetSecure, socketOptions, type Ends } from './relay.ts'
import type { Tally } from './tally.ts'
import { contextOptions, peerOf, reasonOf, sameCredentials } from './tls.ts'

interface Setup {
  readonly state: SidecarState
  readonly plan: InboundPlan
  /** This server never listens. A new server has new ticket keys, so no session outlives the roots that verified it. */
  readonly server: Server
}

/** Identifies a connection within this process. A TLS socket and its underlying socket have the same name. */
const nameOf = ({ remoteAddress, remotePort, localAddress, localPort }: Socket): string =>
  `${remoteAddress}:${remotePort} ${localAddress}:${localPort}`

/** Node.js crashes if the underlying socket is closed first while OpenSSL is still in its handshake callback. */
const turnAway = (ends: Omit<Ends, 'plain'>): void => void setImmediate(resetSecure, ends)

export class Inbound {
  readonly tally: Tally
  #setup: Setup
  /** Connections in their handshake. */
  readonly #transports = new Map<string, Socket>()
  /** Allowed connections, with the name of the calling service. */
  readonly #callers = new Map<Ends, string>()

  constructor(tally: Tally, state: SidecarState, plan: InboundPlan) {
    this.tally = tally
    this.#setup = { state, plan, server: this.#newServer(state, plan) }
  }

  update(state: SidecarState, plan: InboundPlan): void {
    const before = this.#setup
    const isSame =
      sameCredentials(before.state, state) &&
      before.plan.handshakeTimeoutMs === plan.handshakeTimeoutMs &&
      before.plan.isHttp2 === plan.isHttp2
    this.#setup = { state, plan, server: isSame ? before.server : this.#newServer(state, plan) }
    if (before.state.intentions === state.intentions) return
    for (const [ends, source] of this.#callers) this.#revokes(ends, source)
  }

  accept(socket: Socket): void {
    if (!this.tally.admit(socket, this.#setup.plan)) return
    const name = nameOf(socket)
    this.#transports.set(name, socket)
    socket.on('close', () => this.#transports.get(name) === socket && this.#transports.delete(name))
    // Otherwise a connection that the caller closes before the handshake would linger until the timeout.
    socket.allowHalfOpen = false
    this.#setup.server.emit('connection', socket)
  }

  #newServer(state: SidecarState, { handshakeTimeoutMs: handshakeTimeout, isHttp2 }: InboundPlan): Server {
    const ALPNProtocols = isHttp2 ? ['h2', 'http/1.1'] : undefined
    const options = { requestCert: true, rejectUnauthorized: true, handshakeTimeout, ALPNProtocols }
    return createTlsServer({ ...contextOptions(state, 'incoming'), ...options }, (secure) =>
      this.#authorize(secure),
    ).on('tlsClientError', (error: NodeJS.ErrnoException, secure) => {
      // Node.js stores the OpenSSL error code here, or null.
      const distrust = secure.authorizationError as unknown as string | null
      const from = secure.remoteAddress
      // A TCP health check connects and disconnects without a handshake.
      const hasLeft = error.code === 'ECONNRESET' && !distrust
      if (!hasLeft)
        this.tally.fail('handshake', { reason: distrust ?? reasonOf(error) }, from ? { from } : {})
      secure.destroy()
    })
  }

  /** Runs for resumed sessions too: their certificate may have expired, and intentions may have changed. */
  #authorize(secure: TLSSocket): void {
    secure.on('error', ignore).allowHalfOpen = true
    const transport = this.#transports.get(nameOf(secure))
    if (!transport) return void secure.destroy()
    const from = secure.remoteAddress
    const { identity, names, expiresAtMs } = peerOf(secure)
    const { trustDomain } = this.#setup.state.roots
    if (
      !secure.authorized ||
      identity?.trustDomain !== trustDomain.toLowerCase() ||
      expiresAtMs < Date.now()
    ) {
      const expected = `a certificate of a service in ${trustDomain} that has not expired`
      this.tally.fail('identity', { names, expected }, { from })
      return turnAway({ secure, transport })
    }
    const source = identity.service
    const reason = this.#denial(source)
    if (reason === undefined) return this.#pass({ secure, transport }, source)
    this.tally.fail('denied', { source, reason }, { from })
    turnAway({ secure, transport })
  }

  #denial(source: string): string | undefined {
    const { intentions, registration } = this.#setup.state
    const connection = { source, destination: registration.proxy.destinationServiceName }
    const policy = intentions.defaultAllow ? 'allow' : 'deny'
    const { isAllowed, intention } = decideConnection(connection, intentions.list, policy)
    if (isAllowed) return undefined
    if (!intention) return 'no intention allows it, and the default is deny'
    const effect = intention.permissions.length > 0 ? 'has HTTP permissions, which need Envoy' : 'denies it'
    return `the intention ${intention.sourceName} => ${intention.destinationName} ${effect}`
  }

  #pass({ secure, transport }: Omit<Ends, 'plain'>, source: string): void {
    const { local, connectTimeoutMs } = this.#setup.plan
    const dialing = new Cancellation()
    const leave = (): void => dialing.cancel()
    const timer = setTimeout(
      () => dialing.cancel(new Error(`no response in ${connectTimeoutMs} ms`)),
      connectTimeoutMs,
    )
    secure.once('close', leave)
    const onFailure = (error: Error): void => {
      if (!secure.destroyed)
        this.tally.fail('local', { address: formatSocket(local), reason: reasonOf(error) })
      resetSecure({ secure, transport })
    }
    void dial({ ...local, ...socketOptions }, dialing)
      .then(
        (plain) => this.#relay({ plain, secure: secure.off('close', leave), transport }, source),
        onFailure,
      )
      .finally(() => clearTimeout(timer))
  }

  #relay(ends: Ends, source: string): void {
    const { plain, secure } = ends
    this.tally.hold(plain)
    this.#callers.set(ends, source)
    secure.once('close', () => this.#callers.delete(ends))
    // The intentions may have changed while the connection was opened.
    if (this.#revokes(ends, source)) return
    this.tally.log.debug('passed a connection to the local service', { source })
    relay(ends, this.tally)
    if (secure.readableEnded) plain.end()
  }

  #revokes(ends: Ends, source: string): boolean {
    const reason = this.#denial(source)
    if (reason === undefined) return false
    this.tally.fail('revoked', { source, reason })
    abort(ends)
    return true
  }
}
