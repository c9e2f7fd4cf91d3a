/**
 * Connections of Consul agents that have no certificate yet: TLS without one on their side, and inside it a single call without
 * yamux. They can only be used to request a certificate.
 */
import { constants } from 'node:crypto'
import type { Socket } from 'node:net'
import type { Server, TlsOptions } from 'node:tls'
import type { Logger } from '../../base/logger.ts'
import { MemoryPool } from '../../system/memory.ts'
import { TurnQueue } from '../../base/steps.ts'
import { createTlsServer } from '../../net/tls/sockets.ts'
import type { OtherProtocol } from '../../rpc/agent-port.ts'
import type { Credentials } from '../../rpc/credentials.ts'
import { causeOf, clientOf, Refusals } from '../../rpc/refusals.ts'
import { Calls, type Answer } from '../calls.ts'
import { consulLimits } from '../limits.ts'
import { Stream } from '../yamux/stream.ts'
import { signMethod, withCertificates, type CertificateIssuer } from './answers.ts'

interface CertificatePortParts {
  readonly issuer: CertificateIssuer
  /** Handles the usual methods, which callers without a certificate cannot reach. */
  readonly answer: Answer
  readonly credentials: Pick<Credentials, 'settings' | 'incomingOptions' | 'onNewCertificates'>
  /** Why Consul agents get no certificate now; undefined if they do. */
  readonly refusal: () => string | undefined
  readonly handshakeMs: number
  readonly log: Logger
}

const firstByte = 7
const limits = { ...consulLimits, callBytesMax: 65_536, callMs: 10_000 }

const onlyThis: Answer = async ({ method }) => ({
  error: `${method} needs a certificate; ${signMethod} does not`,
})

export class CertificatePort implements OtherProtocol {
  readonly #others: OtherProtocol
  readonly #parts: CertificatePortParts
  readonly #refusals: Refusals
  readonly #tls: Server
  readonly #answer: Answer
  readonly #turns = new TurnQueue()
  readonly #arriving = new MemoryPool('incoming')

  /** `others` serves all other connections of Consul agents. */
  constructor(others: OtherProtocol, parts: CertificatePortParts) {
    this.#others = others
    this.#parts = parts
    this.#refusals = new Refusals(parts.log, 'the server port')
    const sign = withCertificates(parts.issuer, parts.answer)
    this.#answer = (call, cancellation) => (call.method === signMethod ? sign : onlyThis)(call, cancellation)
    this.#tls = createTlsServer({ ...this.#options(), handshakeTimeout: parts.handshakeMs }, (socket) => {
      this.#serve(socket)
    })
    this.#tls.on('tlsClientError', (error, socket) => {
      socket.destroy()
      this.#refusals.add(clientOf(socket), causeOf(error))
    })
    parts.credentials.onNewCertificates(() => this.#tls.setSecureContext(this.#options()))
  }

  isMeant(first: number): boolean {
    return this.#others.isMeant(first)
  }

  take(socket: Socket, start: Buffer): void {
    if (start[0] !== firstByte) return this.#others.take(socket, start)
    const { credentials, refusal } = this.#parts
    const reason = credentials.settings?.certificate ? refusal() : 'this server has no certificate itself'
    if (reason !== undefined) {
      this.#refusals.add(socket.remoteAddress ?? '', `it requests a certificate, and ${reason}`)
      return void socket.destroy()
    }
    if (start.length > 1) socket.unshift(start.subarray(1))
    this.#tls.emit('connection', socket)
  }

  #options(): TlsOptions {
    return { ...this.#parts.credentials.incomingOptions, secureOptions: constants.SSL_OP_NO_TICKET }
  }

  /** The call is read like one on a stream of yamux, which here is the whole connection. */
  #serve(socket: Socket): void {
    const silent = setTimeout(() => socket.destroy(), limits.callMs).unref()
    const stream = new Stream({
      isReady: true,
      backlog: new MemoryPool('answers', limits.queueBytesMax),
      send: (bytes, done) => void socket.write(bytes, done),
      grant: () => {},
      reset: () => void socket.destroy(),
    })
    const calls = new Calls(stream, {
      answer: this.#answer,
      limits,
      arriving: this.#arriving,
      turns: this.#turns,
      refuse: (reason) => this.#refusals.add(socket.remoteAddress ?? '', reason),
    })
    socket.on('error', () => {})
    socket.on('data', (bytes: Buffer) => calls.data(bytes))
    socket.on('close', () => {
      clearTimeout(silent)
      calls.end()
    })
  }
}
