import { Metadata, status, type Server, type ServerDuplexStream } from '@grpc/grpc-js'
import { invariant } from '../../base/invariant.ts'
import type { Logger } from '../../base/logger.ts'
import type { Frame, Frame__Output } from '../../gen/proconsul/raft/v1/Frame.ts'
import type { Message, ServerId } from '../core/types.ts'
import { failure } from '../../base/failure.ts'
import type { IncomingSnapshot, PeerTransport } from '../ports.ts'
import { decodeFrame } from './codec.ts'
import { PeerSender, urgentLane } from './peer-sender.ts'
import { ask } from './questions.ts'
import { raftService } from './service.ts'
import { SnapshotReceiver, type SnapshotStream } from './snapshot-receiver.ts'
import { SnapshotSender } from './snapshot-sender.ts'
import type { PeerCredentials } from '../../rpc/credentials.ts'
import type { SecuredTarget } from '../../rpc/outgoing-stream.ts'

interface GrpcPeerTransportParts {
  readonly log: Logger
  /**
   * Returns the current address of a server as `host:port`.
   * `configured` is the one in the Raft configuration.
   */
  readonly addressOf: (id: ServerId, configured: string) => string
  /** ID of the cluster whose data this server holds. Undefined while it has no data. */
  readonly clusterId: () => string | undefined
  /** Whether this server may become a member of that cluster, while it has none. By default the first caller wins. */
  readonly mayJoin?: (clusterId: string, caller: ServerId) => boolean
  /** Whether Raft may take messages and snapshots from that server now. It keeps trying. By default, all may. */
  readonly admits?: (caller: ServerId) => boolean
  readonly credentials: PeerCredentials
}

interface GrpcPeerTransportSettings {
  readonly node: ServerId
  /** The name of the cluster, which is its datacenter. Servers of other clusters are rejected. */
  readonly cluster: string
}

type Handlers = Parameters<PeerTransport['start']>[0]
type IncomingStream = ServerDuplexStream<Frame__Output, Frame>

/**
 * Opens streams to each peer for the messages that this server sends, and accepts streams from each peer for
 * those that it receives. If one stream breaks, the peer counts as lost.
 */
export class GrpcPeerTransport implements PeerTransport {
  readonly #parts: GrpcPeerTransportParts
  readonly #settings: GrpcPeerTransportSettings
  readonly #senders = new Map<ServerId, PeerSender>()
  readonly #addresses = new Map<ServerId, string>()
  /** The open streams of each peer: the first one, and usually a second one for urgent messages. */
  readonly #incoming = new Map<ServerId, Set<IncomingStream>>()
  readonly #transfers = new Map<ServerId, SnapshotSender>()
  readonly #snapshots = new SnapshotReceiver()
  #handlers: Handlers | undefined
  /** The first cluster that contacted this server while it had no data. */
  #joinedClusterId: string | undefined
  #isClosed = false
  #lastRefused = ''
  #answer: ((question: Buffer) => Buffer) | undefined

  constructor(parts: GrpcPeerTransportParts, settings: GrpcPeerTransportSettings) {
    this.#parts = parts
    this.#settings = settings
  }

  /**
   * Adds the service to the server that listens on this server's Raft address. The
   * server must be created with `streamOptions`.
   */
  addTo(server: Server): void {
    server.addService(raftService, {
      Exchange: (stream: IncomingStream) => this.#accept(stream),
      Install: (stream: SnapshotStream) => this.#install(stream),
      Ask: (stream: IncomingStream) => this.#asked(stream),
    })
  }

  start(handlers: Handlers): void {
    this.#handlers = handlers
  }

  send(to: ServerId, address: string, messages: readonly Message[]): void {
    // A server that was just removed is no longer in the
    // configuration, but must still receive the last messages.
    const known = address || (this.#addresses.get(to) ?? '')
    if (known === '' && this.#parts.addressOf(to, '') === '') return
    this.#addresses.set(to, known)
    let sender = this.#senders.get(to)
    if (!sender) this.#senders.set(to, (sender = this.#senderTo(to)))
    sender.send(messages)
  }

  async sendSnapshot(to: ServerId, address: string, snapshot: IncomingSnapshot): Promise<void> {
    invariant(!this.#transfers.has(to), 'a server receives one snapshot at a time', { to })
    const transfer = new SnapshotSender({
      ...this.#targetOf(to, address),
      metadata: this.#metadataFor(to, this.#clusterId()),
    })
    this.#transfers.set(to, transfer)
    try {
      await transfer.run(snapshot)
    } catch (error) {
      throw failure('raft.snapshot-not-sent', { server: to, reason: (error as Error).message })
    } finally {
      this.#transfers.delete(to)
    }
  }

  /** Asks the server at exactly this address. Resolves with undefined if it does not answer. */
  async ask(
    to: ServerId,
    address: string,
    question: Buffer,
    { ofAnyCluster } = { ofAnyCluster: false },
  ): Promise<Buffer | undefined> {
    if (this.#isClosed) return undefined
    const metadata = this.#metadataFor(to, ofAnyCluster ? undefined : this.#clusterId())
    const target = { ...this.#targetOf(to, address), address, metadata }
    // gRPC throws if it cannot parse the address.
    return ask(target, question).catch(() => undefined)
  }

  answerWith(answer: (question: Buffer) => Buffer): void {
    this.#answer = answer
  }

  #asked(stream: IncomingStream): void {
    if (this.#senderOf(stream) === undefined) return
    stream.once('data', ({ messages = Buffer.alloc(0) }: Frame__Output) => {
      if (this.#answer) stream.write({ messages: this.#answer(messages) })
      stream.end()
    })
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.#handlers = undefined
    for (const transfer of this.#transfers.values()) transfer.cancel()
    this.#snapshots.cancel('this server is stopping')
    for (const sender of this.#senders.values()) sender.close()
    for (const streams of this.#incoming.values()) for (const stream of streams) stream.end()
    this.#senders.clear()
    this.#incoming.clear()
  }

  #senderTo(to: ServerId): PeerSender {
    return new PeerSender({
      metadata: () => this.#metadataFor(to, this.#clusterId()),
      target: () => this.#targetOf(to, this.#addresses.get(to) as string),
      onLost: (reason) => this.#lose(to, reason),
    })
  }

  #targetOf(id: ServerId, configured: string): SecuredTarget {
    const { addressOf, credentials } = this.#parts
    return { address: addressOf(id, configured), datacenter: this.#settings.cluster, id, credentials }
  }

  #metadataFor(to: ServerId, clusterId: string | undefined): Readonly<Record<string, string>> {
    const { node, cluster } = this.#settings
    return { from: node, to, cluster, ...(clusterId !== undefined && { 'cluster-id': clusterId }) }
  }

  #clusterId(): string | undefined {
    return this.#parts.clusterId() ?? this.#joinedClusterId
  }

  #lose(peer: ServerId, reason: string): void {
    this.#parts.log.debug('lost the connection to a server', { server: peer, reason })
    this.#handlers?.onLost(peer)
  }

  #accept(stream: IncomingStream): void {
    const from = this.#senderOf(stream, this.#parts.admits)
    if (from === undefined) return
    const isFirst = stream.metadata.get('lane')[0] !== urgentLane.lane
    if (isFirst) this.#streamEnded(from)
    this.#incoming.getOrInsertComputed(from, () => new Set()).add(stream)
    stream.on('data', (frame: Frame__Output) => this.#receive(from, stream, frame))
    for (const event of ['end', 'cancelled']) stream.on(event, () => this.#streamEnded(from, stream))
  }

  #install(stream: SnapshotStream): void {
    const from = this.#senderOf(stream, this.#parts.admits)
    const handlers = this.#handlers
    if (from === undefined || !handlers) return
    this.#snapshots.accept(stream, (snapshot) => handlers.onSnapshot(from, snapshot))
  }

  /** Returns the server that opened this stream, or undefined if the stream was refused. */
  #senderOf(
    stream: IncomingStream | SnapshotStream,
    admits?: (caller: ServerId) => boolean,
  ): ServerId | undefined {
    // Errors caused by the caller need no handling, since `cancelled` reports the end of the stream.
    stream.on('error', () => {})
    if (!this.#handlers) {
      refuse(stream, status.UNAVAILABLE, 'this server is not running')
      return undefined
    }
    const caller = callerOf(stream)
    const { sslPeerCertificate } = stream.getAuthContext()
    const isServer = this.#parts.credentials.mayReplicate(sslPeerCertificate)
    const reason = isServer
      ? this.#refusalFor(caller)
      : 'its certificate is not for a server of this datacenter'
    if (reason !== undefined) {
      this.#logRefusal(reason, { ...caller, node: this.#settings.node })
      refuse(stream, status.FAILED_PRECONDITION, reason)
      return undefined
    }
    if (admits?.(caller.from as ServerId) === false) {
      refuse(stream, status.UNAVAILABLE, 'this server does not take messages from that one yet')
      return undefined
    }
    this.#joinedClusterId ??= caller.clusterId
    stream.sendMetadata(new Metadata())
    return caller.from
  }

  #refusalFor({ from, to, cluster, clusterId }: Caller): string | undefined {
    const { node, cluster: ownCluster } = this.#settings
    if (!from || to !== node || cluster !== ownCluster) return `this is server ${node} of ${ownCluster}`
    const ownId = this.#clusterId()
    if (ownId === undefined && clusterId !== undefined && this.#parts.mayJoin?.(clusterId, from) === false)
      return 'this server is forming or joining another cluster'
    // Otherwise the leaders of two clusters would overwrite each other's entries in the log of a new server.
    if (clusterId === undefined || ownId === undefined || clusterId === ownId) return undefined
    return `this server belongs to another cluster with the same name, ${cluster}`
  }

  #receive(from: ServerId, stream: IncomingStream, frame: Frame__Output): void {
    // Messages left in an older stream must not mix with those of the new one.
    if (!this.#incoming.get(from)?.has(stream)) return
    const messages = decodeFrame(frame)
    if (messages) return this.#handlers?.onMessages(from, messages)
    const server = { server: from }
    this.#parts.log.warn(
      'received an invalid Raft message; check that all servers run compatible versions',
      server,
    )
    refuse(stream, status.INVALID_ARGUMENT, 'not a Raft message')
    this.#streamEnded(from, stream)
  }

  /** When one stream of a peer ends, its others are closed too. */
  #streamEnded(from: ServerId, stream?: IncomingStream): void {
    const streams = this.#incoming.get(from)
    if (!streams || (stream && !streams.has(stream))) return
    this.#incoming.delete(from)
    for (const each of streams) each.end()
    this.#lose(from, 'the peer closed its stream')
  }

  /** The other server keeps retrying, so each rejection is logged only once. */
  #logRefusal(reason: string, fields: Readonly<Record<string, string | undefined>>): void {
    const refused = JSON.stringify(fields)
    if (refused === this.#lastRefused) return
    this.#lastRefused = refused
    this.#parts.log.warn(`refused Raft messages: ${reason}`, fields)
  }
}

/** The sender and intended receiver of a stream, according to its metadata. */
interface Caller {
  readonly from: ServerId | undefined
  readonly to: ServerId | undefined
  readonly cluster: string | undefined
  readonly clusterId: string | undefined
}

function callerOf({ metadata }: IncomingStream | SnapshotStream): Caller {
  const value = (name: string): string | undefined => metadata.get(name)[0]?.toString()
  return { from: value('from'), to: value('to'), cluster: value('cluster'), clusterId: value('cluster-id') }
}

function refuse(stream: IncomingStream | SnapshotStream, code: status, details: string): void {
  stream.emit('error', { code, details })
}
