import { pathInNamespace } from '../../domain/namespace.ts'
import { Body } from '../../net/body.ts'
import { failure } from '../../base/failure.ts'
import { TransientMap } from '../../base/transient-map.ts'
import type { Frame__Output } from '../../gen/proconsul/agent/v1/Frame.ts'
import type { Frames, Frames__Output } from '../../gen/proconsul/agent/v1/Frames.ts'
import type { ReplyHead__Output } from '../../gen/proconsul/agent/v1/ReplyHead.ts'
import type { OutgoingCredentials } from '../../rpc/credentials.ts'
import { OutgoingStream } from '../../rpc/outgoing-stream.ts'
import { type ApiReply, type ApiRequest, replyOf } from '../../ports/request.ts'
import { systemClock } from '../system-clock.ts'
import { Keepalive } from './keepalive.ts'
import type { LinkLimits } from './limits.ts'
import { LinkLost } from './link-lost.ts'
import { Outbox } from './outbox.ts'
import { withRelayMark } from './relayed-replies.ts'
import { linkService } from './service-definition.ts'
import { StreamedBodies } from './streamed-bodies.ts'
import type { Commit } from '../../ports/stamp.ts'

/** After this time another server is tried. */
const openTimeoutMs = 3_000
const idMax = 0xffff_ffff

export interface Target {
  /** `host:port` */
  readonly address: string
  /** Datacenter of the intended server. Gossip may still report the former owner of an address. */
  readonly datacenter: string
}

export interface OwnCluster {
  /** The server refuses all requests of the stream if it belongs to another. */
  readonly clusterId: string | undefined
  noteReply(cluster: string): void
}

interface ConnectionParts {
  readonly id: number
  readonly credentials: OutgoingCredentials
  readonly limits: LinkLimits
  readonly own?: OwnCluster | undefined
  readonly nodeName?: string | undefined
  /** Called when the stream ended, unless by `close`. */
  readonly onEnd: (reason: string) => void
}

interface Waiting {
  readonly resolve: (reply: ApiReply) => void
  readonly reject: (error: LinkLost) => void
  /** Removes the listener for cancellation. */
  readonly forget: () => void
  readonly body: Body
  head: ReplyHead__Output
}

/** The client's end of the stream to one server. Cannot be used after `onEnd` was called. */
export class LinkConnection {
  readonly id: number
  readonly target: Target
  /** Resolves with false if the stream ends before it opens. */
  readonly opening: Promise<boolean>
  readonly #limits: LinkLimits
  readonly #stream: OutgoingStream<Frames, Frames__Output>
  readonly #outbox: Outbox
  readonly #bodies: StreamedBodies
  readonly #keepalive: Keepalive
  readonly #waiting = new TransientMap<number, Waiting>()
  readonly #opening = Promise.withResolvers<boolean>()
  #lastId = 0
  #opened = false
  #wasUsed = false
  /** The server is about to stop: it has declined a request, and handles none that follow. */
  #isStopping = false
  /** The server's cluster and log position, from which writes are stamped. */
  #commit: Commit | undefined
  /**
   * Increases whenever anything arrives, even part of a message. That tells a slow server from a silent one.
   */
  arrivals = 0
  /** The server has new certificates or keys. */
  isOutdated = false

  constructor(target: Target, { id, credentials, limits, own, nodeName, onEnd }: ConnectionParts) {
    this.id = id
    this.opening = this.#opening.promise
    this.target = target
    this.#limits = limits
    const metadata = {
      datacenter: target.datacenter,
      ...(own?.clusterId && { cluster: own.clusterId }),
      ...(nodeName && { node: Buffer.from(nodeName).toString('base64url') }),
    }
    const method = linkService.Exchange
    const exchange = { ...target, credentials, metadata, method, openTimeoutMs, rarePings: true }
    this.#keepalive = new Keepalive({
      clock: systemClock,
      limits,
      ping: (onAnswer) => this.#stream.ping(onAnswer),
      load: () => ({
        unanswered: this.#waiting.size - this.#bodies.incoming,
        streams: this.#bodies.incoming,
      }),
      onTimeout: () => {
        this.reset()
        this.#stream.close()
        end('it did not answer a ping')
      },
    })
    const end = (reason: string): void => {
      onEnd(reason)
      this.#loseAll()
    }
    this.#stream = new OutgoingStream<Frames, Frames__Output>(exchange, {
      onOpen: () => {
        this.arrivals++
        this.#opened = true
        this.#opening.resolve(true)
        this.#keepalive.start()
        this.#outbox.open()
      },
      onData: () => {
        this.arrivals++
        this.#keepalive.noteData()
      },
      onMessage: ({ frames = [], position, cluster = this.#commit?.cluster, reconnect }) => {
        this.arrivals++
        if (reconnect) this.isOutdated = true
        // Servers send no position while the cluster accepts no stamps, and its ID only when that changes.
        if (cluster && position) this.#commit = { cluster, position }
        if (cluster) own?.noteReply(cluster)
        for (const frame of frames) this.#receive(frame)
      },
      onEnd: end,
    })
    this.#outbox = new Outbox({
      once: (event, run) => this.#stream.once(event, run),
      write: (frames, written) => {
        this.#keepalive.noteSent()
        return this.#stream.write(frames, written)
      },
    })
    this.#bodies = new StreamedBodies(this.#outbox)
  }

  request(request: ApiRequest): Promise<ApiReply> {
    const { method, query, body, stream, cancellation, stamp = null } = request
    const path = pathInNamespace(request.namespace, request.path)
    const headers = withRelayMark(request)
    const refusal = this.#refusal(request)
    if (refusal) return Promise.resolve(replyOf(refusal))
    // A stopping server closes the connection soon. A write that was on its way then would end with an
    // unknown outcome. Declined here, it is certainly unsent, and can go to another server.
    if (this.#isStopping) return Promise.reject(this.#declined())
    this.#wasUsed = true
    return new Promise((resolve, reject) => {
      const id = this.#nextId()
      if (stream) {
        this.#outbox.add({ id, request: { method, path, query, headers, streamed: true } })
        this.#bodies.send(id, stream)
      } else this.#outbox.addWithBody(id, { request: { method, path, query, headers, stamp } }, body)
      const forget = cancellation.onCancel(() => this.#cancel(id))
      this.#waiting.set(id, { resolve, reject, forget, head: {}, body: new Body(this.#limits.bodyBytesMax) })
    })
  }

  get isOpen(): boolean {
    return this.#opened
  }

  /**
   * Begins a new period. True if the last one had no request. A request that still waits, such as a blocking
   * query, also counts for the new period.
   */
  endIdlePeriod(): boolean {
    const isBusy = this.#waiting.size > 0
    const isUnused = !isBusy && !this.#wasUsed
    this.#wasUsed = isBusy
    return isUnused
  }

  /** Discards the requests that the network has not delivered yet. */
  reset(): void {
    this.#stream.reset()
  }

  close(): void {
    this.#stream.close()
    this.#loseAll()
  }

  #refusal({ body, cancellation }: ApiRequest): Error | undefined {
    const { requestsMax, bodyBytesMax, queueBytesMax } = this.#limits
    if (cancellation.cancelled) return failure('api.cancelled')
    if (body.length > bodyBytesMax) {
      return failure('api.too-large', { reason: `the body is longer than ${bodyBytesMax} bytes` })
    }
    const server = `server ${this.target.address}`
    if (this.#waiting.size >= requestsMax) {
      return failure('link.busy', { reason: `${requestsMax} requests to ${server} are already in progress` })
    }
    if (this.#outbox.queuedBytes + body.length > queueBytesMax) {
      return failure('link.busy', {
        reason: `${queueBytesMax} bytes are already waiting to be sent to ${server}`,
      })
    }
    return undefined
  }

  /** IDs wrap around at 32 bits, when a long-lived stream may still hold a low one. */
  #nextId(): number {
    do this.#lastId = this.#lastId === idMax ? 1 : this.#lastId + 1
    while (this.#waiting.has(this.#lastId))
    return this.#lastId
  }

  #receive(frame: Frame__Output): void {
    const { id = 0, reply, body, end, broken, declined } = frame
    const waiting = this.#waiting.get(id)
    // The request was cancelled in the meantime.
    if (!waiting) return
    if (declined) {
      this.#isStopping = true
      return this.#take(id)?.reject(this.#declined())
    }
    // The reader of a streamed reply has its promise resolved already, so only the entry is left to remove.
    if (this.#bodies.receive(frame)) {
      if (end || broken) this.#take(id)
      return
    }
    if (reply) waiting.head = reply
    if (reply?.streamed) return this.#expectBody(id, waiting)
    const fitsLimit = waiting.body.add(body)
    if (!fitsLimit) {
      this.#outbox.add({ id, cancel: true })
      const reason = `the reply of server ${this.target.address} is longer than ${this.#limits.bodyBytesMax} bytes`
      this.#take(id)?.resolve(replyOf(failure('api.failed', { reason })))
    } else if (end) this.#take(id)?.resolve(replyFrom(waiting, this.#commit))
  }

  /** The request is kept until its body has been read, because it can still be cancelled. */
  #expectBody(id: number, waiting: Waiting): void {
    this.#bodies.stopSending(id)
    waiting.resolve({
      ...replyFrom(waiting, this.#commit),
      stream: this.#bodies.expect(id, () => this.#cancel(id)),
    })
  }

  #cancel(id: number): void {
    if (!this.#waiting.get(id)?.head.status) this.#keepalive.noteAbandoned()
    this.#outbox.drop(id)
    this.#outbox.add({ id, cancel: true })
    this.#bodies.cancel(id)
    this.#take(id)?.resolve(replyOf(failure('api.cancelled')))
  }

  #take(id: number): Waiting | undefined {
    const waiting = this.#waiting.get(id)
    this.#waiting.delete(id)
    this.#bodies.stopSending(id)
    waiting?.forget()
    return waiting
  }

  #declined(): LinkLost {
    return new LinkLost(this.target.address, { unsent: true, reached: true })
  }

  #loseAll(): void {
    this.#opening.resolve(false)
    this.#keepalive.stop()
    // The outbox sends nothing until the stream opens, so before that no handler can have seen a request.
    const lost = new LinkLost(this.target.address, { unsent: !this.#opened })
    this.#bodies.stopAll(lost)
    for (const id of this.#waiting.keys()) this.#take(id)?.reject(lost)
  }
}

function replyFrom({ head, body }: Waiting, commit: Commit | undefined): ApiReply {
  const { status = 500, headers = {}, appliedIndex, appliedTerm, leader, hasReceipt } = head
  return { status, headers, body: body.join(), commit, appliedIndex, appliedTerm, leader, hasReceipt }
}
