/** The connections of Consul's client agents to the server port. Their first byte selects the protocol. */
import type { Socket } from 'node:net'
import { Server as GrpcServer } from '@grpc/grpc-js'
import type { Logger } from '../base/logger.ts'
import { TurnQueue } from '../base/steps.ts'
import { MemoryPool } from '../system/memory.ts'
import { plainServer } from '../net/tls/grpc.ts'
import { isTlsSocket } from '../net/tls/sockets.ts'
import { peerAddress, type ApiHandler } from '../ports/request.ts'
import type { OtherProtocol } from '../rpc/agent-port.ts'
import { serverOptions } from '../rpc/incoming/server-options.ts'
import { answerWith } from './answer.ts'
import { Calls, type Answer } from './calls.ts'
import { withCertificates, type CertificateIssuer } from './certificates/answers.ts'
import { ConnectionAcceptor, type EntranceParts } from './acceptor.ts'
import { consulLimits, type ConsulLimits } from './limits.ts'
import type { Methods } from './methods/method.ts'
import { relay } from './relay.ts'
import { serveSnapshot } from './snapshots.ts'
import { StoppableAnswers } from './stopping.ts'
import { addUnaryMethods } from './unary.ts'
import { Session } from './yamux/session.ts'
import type { Stream, StreamUser } from './yamux/stream.ts'

/** The first byte of a connection. Other agents begin with other bytes. */
const types = { yamux: 4, snapshot: 5, grpc: 8 } as const
const typeMax = 15

interface ConsulPortParts extends Omit<EntranceParts, 'admit'> {
  readonly methods: Methods
  readonly handler: ApiHandler
  readonly log: Logger
  readonly limits?: ConsulLimits
  /** Undefined if this server issues no certificates. */
  readonly issuer?: CertificateIssuer | undefined
}

/** How often a connection that is idle is checked. */
const keepAliveMs = 30_000
/** How long an agent may receive nothing while the server waits for it in order to stop. */
const stalledMs = 1_000
/** A subscription contains a name and a token. */
const subscriptionBytesMax = 65_536

export class ConsulPort implements OtherProtocol {
  /**
   * For subscriptions and a few calls. It is not the gRPC server of our own agents, because callers without TLS must not reach the
   * services there.
   */
  readonly grpc: GrpcServer
  readonly #parts: ConsulPortParts
  readonly #limits: ConsulLimits
  readonly #answers: StoppableAnswers
  readonly #acceptor: ConnectionAcceptor
  readonly #admitGrpc: (socket: Socket) => void
  readonly #arriving = new MemoryPool('incoming')
  readonly #room: { streams: number }
  /** Separate queues, so that pipelined calls do not delay the chunks of other agents. */
  readonly #turns = { chunks: new TurnQueue(), calls: new TurnQueue() }
  readonly #open = new Set<Socket>()
  #isStopped = false

  constructor(parts: ConsulPortParts) {
    this.#parts = parts
    this.#limits = parts.limits ?? consulLimits
    this.#room = { streams: this.#limits.allStreamsMax }
    this.grpc = new GrpcServer({
      ...serverOptions({
        messageBytesMax: subscriptionBytesMax,
        arrivingBytesMax: 256 * subscriptionBytesMax,
      }),
      'grpc.max_concurrent_streams': this.#limits.streamsMax,
    })
    addUnaryMethods(this.grpc, parts.handler)
    const answer = answerWith(parts.methods, parts.handler, parts.log)
    this.#answers = new StoppableAnswers(parts.issuer ? withCertificates(parts.issuer, answer) : answer)
    this.#acceptor = new ConnectionAcceptor({ ...parts, admit: (socket, type) => this.#admit(socket, type) })
    const injector = this.grpc.createConnectionInjector(plainServer())
    this.#admitGrpc = (socket) => injector.injectConnection(isTlsSocket(socket) ? relay(socket) : socket)
  }

  isMeant(firstByte: number): boolean {
    return firstByte <= typeMax
  }

  /** `start`: the bytes that have arrived. The socket is paused. */
  take(socket: Socket, start: Buffer): void {
    socket.setKeepAlive(true, keepAliveMs)
    this.#acceptor.take(socket, start)
  }

  /** For a server that is about to stop. Resolves when all writes are answered, or after about `graceMs`. */
  async drain(graceMs: number): Promise<void> {
    if (this.#open.size > 0) await this.#answers.stop(graceMs)
    this.grpc.forceShutdown()
    this.#isStopped = true
    for (const socket of this.#open) {
      socket.setTimeout(stalledMs, () => socket.destroy())
      socket.destroySoon()
    }
  }

  #admit(socket: Socket, type: number): void {
    if (this.#isStopped) return void socket.destroy()
    this.#open.add(socket)
    socket.on('close', () => this.#open.delete(socket))
    if (type === types.yamux) this.#serveCalls(socket)
    else if (type === types.snapshot) {
      const refuse = (error: Error): void =>
        this.#acceptor.refuse(socket, `it did not transfer a snapshot: ${error.message}`)
      serveSnapshot(socket, this.#parts.handler).catch(refuse)
    } else if (type === types.grpc) this.#admitGrpc(socket)
    else this.#acceptor.refuse(socket, `it uses an unsupported Consul protocol (${type})`)
  }

  #serveCalls(socket: Socket): void {
    const refuse = (reason: string): void => this.#acceptor.report(socket, reason)
    const peer = { address: peerAddress(socket.remoteAddress, { hasPort: false }), isLegacy: true }
    const answer: Answer = (call, cancellation) => this.#answers.answer({ ...call, peer }, cancellation)
    const parts = { answer, limits: this.#limits, arriving: this.#arriving, turns: this.#turns.calls, refuse }
    const use = (stream: Stream): StreamUser => new Calls(stream, parts)
    const { silentMs, streamsMax, queueBytesMax } = this.#limits
    socket.setTimeout(silentMs, () => socket.destroy())
    const backlog = new MemoryPool('answers', queueBytesMax)
    new Session(socket, { use, streamsMax, room: this.#room, turns: this.#turns.chunks, backlog, refuse })
    socket.resume()
  }
}
