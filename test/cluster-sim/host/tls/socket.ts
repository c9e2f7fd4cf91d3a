/**
 * `TLSSocket` and `connect` of `node:tls`. As in TLS 1.3, the caller sends a greeting, the server its certificates, and the caller
 * its own. All later bytes pass unchanged.
 */
import { X509Certificate } from 'node:crypto'
import { checkServerIdentity, type ConnectionOptions, type PeerCertificate } from 'node:tls'
import { notSimulated } from '../kernel/kernel.ts'
import { Socket } from '../network/socket.ts'
import { createSecureContext, tlsError, verifyChain, type SecureContext } from './context.ts'

/** A message of the handshake. */
export interface Flight {
  readonly servername?: string | undefined
  /** For ALPN: those that the caller offers, or the one that the server has chosen. */
  readonly protocols?: readonly string[] | undefined
  /** In DER and Base64. */
  readonly chain?: readonly string[]
  readonly wantsCertificate?: boolean | undefined
}

type Done = (error?: Error | null) => void

/** The server port tells TLS from other protocols by it. The length of the flight follows. */
const handshakeByte = 0x16
const prefixBytes = 5

export const chainOf = ({ chain }: SecureContext): string[] => chain.map(({ raw }) => raw.toString('base64'))

export class TLSSocket extends Socket {
  /** Where Node.js keeps the TCP socket. */
  readonly _parent: Socket
  readonly encrypted = true
  authorized = false
  authorizationError: string | null = null
  servername: string | false = false
  alpnProtocol: string | false = false
  #peer: X509Certificate | undefined
  /** What has arrived of the handshake. Undefined after it. */
  #unread: Buffer | undefined
  #onFlight: ((flight: Flight) => void) | undefined

  constructor(parent: unknown) {
    if (!(parent instanceof Socket)) notSimulated('TLS on a stream that is no TCP socket')
    super(parent, (receiver) => Object.assign(parent.endpoint, { receiver }))
    this._parent = parent
    this.connecting = parent.connecting
    this.#unread = Buffer.alloc(0)
    parent.on('data', (bytes: Buffer) => this.onData(bytes)).on('end', () => this.onEnd())
    parent.on('error', (error) => this.destroy(error)).on('close', () => this.destroy())
    parent.resume()
  }

  getPeerX509Certificate(): X509Certificate | undefined {
    return this.#peer
  }

  getPeerCertificate(): Partial<PeerCertificate> {
    return this.#peer?.toLegacyObject() ?? {}
  }

  sendFlight(flight: Flight): void {
    const body = Buffer.from(JSON.stringify(flight))
    const prefix = Buffer.of(handshakeByte, 0, 0, 0, 0)
    prefix.writeUInt32BE(body.length, 1)
    this.endpoint.send(Buffer.concat([prefix, body]))
  }

  onNextFlight(run: (flight: Flight) => void): void {
    this.#onFlight = run
    this.#readFlight()
  }

  /** Records what the other end has presented. Returns the reason if `verify` rejects it. */
  judge({ chain = [] }: Flight, verify: (chain: X509Certificate[]) => Error | undefined): Error | undefined {
    const presented = chain.map((each) => new X509Certificate(Buffer.from(each, 'base64')))
    this.#peer = presented[0]
    const error: NodeJS.ErrnoException | undefined = verify(presented)
    this.authorized = !error
    this.authorizationError = error ? (error.code ?? error.message) : null
    return error
  }

  endHandshake(): void {
    const rest = this.#unread
    this.#unread = undefined
    this.emit('secure')
    if (rest?.length) this.onData(rest)
  }

  override onData(bytes: Buffer): void {
    if (!this.#unread) return super.onData(bytes)
    this.#unread = Buffer.concat([this.#unread, bytes])
    this.#readFlight()
  }

  override onEnd(): void {
    if (!this.#unread) return super.onEnd()
    const message = 'Client network socket disconnected before secure TLS connection was established'
    this.destroy(tlsError('ECONNRESET', message))
  }

  override _write(chunk: Buffer, encoding: string, done: Done): void {
    this.#whenSecure(() => super._write(chunk, encoding, done))
  }

  override _writev(chunks: { chunk: Buffer }[], done: Done): void {
    this.#whenSecure(() => super._writev(chunks, done))
  }

  override _final(done: Done): void {
    this.#whenSecure(() => super._final(done))
  }

  override _destroy(error: Error | null, done: Done): void {
    this._parent.destroy()
    super._destroy(error, done)
  }

  #whenSecure(run: () => void): void {
    if (this.#unread) this.once('secure', run)
    else run()
  }

  #readFlight(): void {
    const [unread, run] = [this.#unread, this.#onFlight]
    if (!unread?.length || !run || this.destroyed) return
    if (unread[0] !== handshakeByte)
      return void this.destroy(tlsError('ERR_SSL_WRONG_VERSION_NUMBER', 'wrong version number'))
    const end = unread.length < prefixBytes ? Infinity : prefixBytes + unread.readUInt32BE(1)
    if (unread.length < end) return
    this.#unread = unread.subarray(end)
    this.#onFlight = undefined
    run(JSON.parse(unread.toString('utf8', prefixBytes, end)) as Flight)
  }
}

export function connect(options: ConnectionOptions, onSecure?: () => void): TLSSocket {
  const { servername, host = 'localhost', checkServerIdentity: check = checkServerIdentity } = options
  const context = (options.secureContext as SecureContext | undefined) ?? createSecureContext(options)
  const socket = new TLSSocket(options.socket)
  const verify = (chain: X509Certificate[]): Error | undefined =>
    verifyChain(chain, context, 'server') ??
    check(servername ?? host, socket.getPeerCertificate() as PeerCertificate)
  socket.servername = servername ?? false
  socket.sendFlight({ servername, protocols: options.ALPNProtocols as string[] | undefined })
  socket.onNextFlight((answer) => {
    const error = socket.judge(answer, verify)
    if (error && options.rejectUnauthorized !== false) return void socket.destroy(error)
    socket.alpnProtocol = answer.protocols?.[0] ?? false
    socket.sendFlight({ chain: answer.wantsCertificate ? chainOf(context) : [] })
    socket.endHandshake()
    socket.emit('secureConnect')
  })
  return onSecure ? socket.once('secureConnect', onSecure) : socket
}
