/** `Server` of `node:tls`, for connections that another server has accepted. */
import { EventEmitter } from 'node:events'
import type { SecureContextOptions, TlsOptions } from 'node:tls'
import { notSimulated } from '../kernel/kernel.ts'
import { createSecureContext, tlsError, verifyChain, type SecureContext } from './context.ts'
import { chainOf, TLSSocket, type Flight } from './socket.ts'

export class Server extends EventEmitter {
  /** For `src/system/node-internals/tls-server.ts`. Here every trusted certificate ends a chain. */
  readonly _sharedCreds = { context: { setAllowPartialTrustChain(): void {} } }
  readonly #options: TlsOptions
  #context: SecureContext

  constructor(options: TlsOptions, onSecure: (socket: TLSSocket) => void) {
    super()
    this.#options = options
    this.#context = createSecureContext(options)
    this.on('secureConnection', onSecure).on('connection', (socket) => this.#accept(new TLSSocket(socket)))
  }

  setSecureContext(options: SecureContextOptions): void {
    this.#context = createSecureContext(options)
  }

  #accept(socket: TLSSocket): void {
    const { handshakeTimeout, SNICallback } = this.#options
    const fail = (error: Error): void => {
      stopWatching()
      this.emit(
        'tlsClientError',
        error,
        socket.on('error', () => {}),
      )
    }
    const onClose = (): void => fail(tlsError('ECONNRESET', 'socket hang up'))
    const stopWatching = (): void => {
      clearTimeout(timer)
      socket.off('error', fail).off('close', onClose)
    }
    const timer = setTimeout(
      () => fail(tlsError('ERR_TLS_HANDSHAKE_TIMEOUT', 'TLS handshake timeout')),
      handshakeTimeout || 120_000,
    )
    socket.on('error', fail).on('close', onClose).once('secure', stopWatching)
    socket.onNextFlight((greeting) => {
      if (!greeting.servername || !SNICallback) return this.#answer(socket, greeting, this.#context)
      SNICallback(greeting.servername, (error, context) => {
        if (error) socket.destroy(error)
        else this.#answer(socket, greeting, (context as SecureContext | undefined) ?? this.#context)
      })
    })
  }

  #answer(socket: TLSSocket, greeting: Flight, context: SecureContext): void {
    const { ALPNProtocols = [], requestCert, rejectUnauthorized } = this.#options
    if (requestCert && rejectUnauthorized !== false) notSimulated('a TLS server with rejectUnauthorized')
    if (context.chain.length === 0)
      return void socket.destroy(tlsError('ERR_SSL_NO_SUITABLE_SIGNATURE_ALGORITHM', 'no certificate'))
    const protocols = (ALPNProtocols as string[]).filter((each) => greeting.protocols?.includes(each))
    socket.servername = greeting.servername ?? false
    socket.alpnProtocol = protocols[0] ?? false
    socket.sendFlight({ protocols, chain: chainOf(context), wantsCertificate: requestCert })
    socket.onNextFlight((last) => {
      if (requestCert) socket.judge(last, (chain) => verifyChain(chain, context, 'client'))
      socket.endHandshake()
      this.emit('secureConnection', socket)
    })
  }
}
