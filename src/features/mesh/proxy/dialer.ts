/** Opens mutual TLS connections to instances, and verifies the peer's identity. */
import { Cancellation } from '../../../base/cancellation.ts'
import { dial } from '../../../net/dial/connect.ts'
import type { SecureContext } from 'node:tls'
import { connectTls, createTlsContext } from '../../../net/tls/sockets.ts'
import type { Endpoint } from '../watch/proxy-state.ts'
import type { Choice } from './balancer.ts'
import type { UpstreamPlan } from './plan.ts'
import { ignore, socketOptions, type Ends } from './relay.ts'
import { contextOptions, isIdentity, peerOf, type Credentials, type Peer } from './tls.ts'

/** A resumed session presents no certificate, so it is stored together with the verified peer. */
interface Session {
  readonly ticket: Buffer
  readonly peer: Peer
  readonly sni: string
}

/** New credentials need a new dialer, so no session outlives the roots that verified it. */
export class Dialer {
  readonly credentials: Credentials
  readonly #context: SecureContext
  readonly #sessions = new WeakMap<Endpoint, Session>()

  constructor(credentials: Credentials) {
    this.credentials = credentials
    this.#context = createTlsContext(contextOptions(credentials, 'outgoing'))
  }

  /** Resolves once the peer has proved its identity. No application data has been sent by then. */
  async dial(
    { target, endpoint }: Choice,
    { connectTimeoutMs: timeoutMs, isGrpc }: UpstreamPlan,
  ): Promise<Omit<Ends, 'plain'>> {
    const { sni, identities } = target
    const cached = this.#sessions.get(endpoint)
    const session = cached?.sni === sni && cached.peer.expiresAtMs > Date.now() ? cached : undefined
    const timeout = new Cancellation()
    const timer = setTimeout(() => timeout.cancel(new Error(`no connection in ${timeoutMs} ms`)), timeoutMs)
    const destination = { host: endpoint.address, port: endpoint.port, ...socketOptions }
    const transport = await dial(destination, timeout).catch((error: unknown) => {
      clearTimeout(timer)
      this.#sessions.delete(endpoint)
      throw error
    })
    transport.on('error', ignore)
    return new Promise((resolve, reject) => {
      const secure = connectTls({
        socket: transport,
        secureContext: this.#context,
        servername: sni,
        session: session?.ticket,
        ALPNProtocols: isGrpc ? ['h2'] : undefined,
        // The certificate has no host name. Its URI is checked below.
        checkServerIdentity: () => undefined,
      })
      const fail = (error: Error): void => {
        clearTimeout(timer)
        this.#sessions.delete(endpoint)
        secure.destroy()
        transport.destroy()
        reject(error)
      }
      timeout.signal.addEventListener('abort', () => fail(timeout.signal.reason as Error))
      secure.on('error', fail).once('secureConnect', () => {
        const isResumed = session !== undefined && secure.isSessionReused()
        const peer = isResumed ? session.peer : peerOf(secure)
        if (!identities.some((uri) => isIdentity(peer, uri))) {
          return fail(new Error(`its certificate is for ${peer.names}; expected ${identities.join(' or ')}`))
        }
        clearTimeout(timer)
        secure.off('error', fail).on('error', ignore)
        if (!isResumed)
          secure.once('session', (ticket) => this.#sessions.set(endpoint, { ticket, peer, sni }))
        resolve({ secure, transport })
      })
    })
  }
}
