import type { ServerDuplexStream } from '@grpc/grpc-js'
import { defaultNamespace, splitNamespacePrefix } from '../../domain/namespace.ts'
import { stampKeyBytes } from '../../domain/stamp-key.ts'
import { Body } from '../../net/body.ts'
import { Cancellation } from '../../base/cancellation.ts'
import { failure } from '../../base/failure.ts'
import { holdRequest, memoryOf } from '../../system/held-requests.ts'
import type { MemoryPool } from '../../system/memory.ts'
import { holdAnswer } from '../../system/unread-answers.ts'
import { TransientList, TransientMap } from '../../base/transient-map.ts'
import { observeEnd } from '../../base/stream-end.ts'
import type { Frame__Output } from '../../gen/proconsul/agent/v1/Frame.ts'
import type { Frames, Frames__Output } from '../../gen/proconsul/agent/v1/Frames.ts'
import type { ReplyHead } from '../../gen/proconsul/agent/v1/ReplyHead.ts'
import type { RequestHead__Output } from '../../gen/proconsul/agent/v1/RequestHead.ts'
import {
  isStreamedText,
  type ApiHandler,
  type ApiReply,
  type Peer,
  peerAddress,
  replyOf,
} from '../../ports/request.ts'
import { isWriteMethod } from '../../ports/route.ts'
import { findIntake } from '../../rpc/incoming/intake.ts'
import { AcknowledgingSink } from './acknowledgements.ts'
import type { LinkLimits } from './limits.ts'
import { Outbox, type Sink } from './outbox.ts'
import { readRelayMark, streamedIfLong } from './relayed-replies.ts'
import { StreamedBodies } from './streamed-bodies.ts'
import { withdrawnMax, type Commit, type Stamp } from '../../ports/stamp.ts'
import type { Stamp__Output } from '../../gen/proconsul/agent/v1/Stamp.ts'

export type IncomingStream = ServerDuplexStream<Frames__Output, Frames>

export type CommitSource = () => Commit | undefined

interface SessionParts {
  readonly limits: LinkLimits
  /** Shared by all sessions. */
  readonly arriving: MemoryPool
  readonly commit: CommitSource
}

interface Incoming {
  readonly head: RequestHead__Output
  readonly body: Body
  readonly cancellation: Cancellation
  /** Releases the memory reserved for a long request head. */
  readonly release: (() => void) | undefined
  /** The handler has been given the request. */
  isComplete: boolean
}

/** The server's end of one stream. */
export class LinkSession {
  readonly #stream: IncomingStream
  readonly #handler: ApiHandler
  readonly #peer: Peer
  readonly #limits: LinkLimits
  readonly #arriving: MemoryPool
  readonly #outbox: Outbox
  readonly #bodies: StreamedBodies
  readonly #requests = new TransientMap<number, Incoming>()
  readonly #writes = new TransientList<Promise<void>>()
  #draining = false
  /** The next message asks the caller to reconnect. */
  #mustReconnect = false

  constructor(stream: IncomingStream, handler: ApiHandler, { limits, arriving, commit }: SessionParts) {
    this.#stream = stream
    this.#handler = handler
    const address = peerAddress(stream.getPeer(), { hasPort: true })
    const expectedCluster = stream.metadata.get('cluster')[0]?.toString()
    this.#peer = {
      address,
      node: Buffer.from(stream.metadata.get('node')[0]?.toString() ?? '', 'base64url').toString(),
      isLegacy: false,
      expectedCluster,
      certificate: () => stream.getAuthContext().sslPeerCertificate,
    }
    this.#limits = limits
    this.#arriving = arriving
    const sink = new AcknowledgingSink(this.#withReconnect(withCommit(stream, commit)))
    const intake = findIntake(stream)
    // Data can still arrive after `end`, when nothing may be written any more.
    if (intake) intake.onData = (bytes) => stream.writable && sink.noteReceived(bytes)
    this.#outbox = new Outbox(sink)
    this.#bodies = new StreamedBodies(this.#outbox)
    this.#outbox.open()
  }

  receive({ frames = [] }: Frames__Output): void {
    for (const frame of frames) this.#receive(frame)
  }

  askToReconnect(): void {
    this.#mustReconnect = true
  }

  #withReconnect(sink: Sink): Sink {
    return {
      once: (event, run) => sink.once(event, run),
      write: (message, written) => {
        if (this.#mustReconnect) message.reconnect = true
        this.#mustReconnect = false
        return sink.write(message, written)
      },
    }
  }

  /** Declines blocking queries and new requests. Resolves when all writes are answered. */
  async drain(): Promise<void> {
    this.#draining = true
    for (const [id, { head }] of this.#requests) if (isRead(head)) this.#decline(id)
    await Promise.all(this.#writes)
    await this.#outbox.flushed()
  }

  /** The caller disconnected, so no replies are needed. */
  end(): void {
    for (const id of this.#requests.keys()) this.#forget(id)
    this.#bodies.stopAll(failure('api.cancelled'))
    this.#stream.end()
  }

  #receive(frame: Frame__Output): void {
    const { id = 0, request, body, end, cancel } = frame
    if (cancel) return this.#forget(id)
    // Chunks and grants of a streamed body bypass the request, whose handler is running already.
    if (this.#bodies.receive(frame)) return
    if (request && !this.#begin(id, request)) return
    const incoming = this.#requests.get(id)
    // More of the body arrived after the request was rejected or its handler gave up.
    if (!incoming || incoming.isComplete) return
    const { bodyBytesMax } = this.#limits
    const fitsLimit = incoming.body.add(body)
    if (!fitsLimit) {
      const reason = `the body is longer than ${bodyBytesMax} bytes`
      this.#reply(id, replyOf(failure('api.too-large', { reason })))
    } else if (end || incoming.head.streamed) {
      // A streamed body is sent only once the handler reads it.
      this.#handle(id, incoming)
    } else {
      // The unfinished bodies of all agents share a limit. Only a request that needs more frames is checked
      // against it, so that short ones pass whatever others leave unfinished.
      const refusal = this.#arriving.refusal()
      if (refusal) this.#reply(id, replyOf(refusal))
    }
  }

  /** Reserves memory for a new request. Returns false if it was rejected, and has had its reply. */
  #begin(id: number, head: RequestHead__Output): boolean {
    const { requestsMax, bodyBytesMax } = this.#limits
    // Only a faulty agent reuses an ID. The size of its earlier data must not be counted forever.
    if (this.#requests.has(id)) this.#forget(id)
    const body = new Body(bodyBytesMax, this.#arriving)
    const held = holdRequest(
      memoryOf(head) + (head.stamp?.id?.length ?? 0) + (head.stamp?.cluster?.length ?? 0),
    )
    const release = held instanceof Error ? undefined : held
    const cancellation = new Cancellation()
    if (release) cancellation.onCancel(release)
    // Also a request that is about to be rejected, because `#reply` only answers those in the map.
    this.#requests.set(id, { head, body, cancellation, release, isComplete: false })
    if (this.#requests.size <= requestsMax && !(held instanceof Error)) return true
    const reason = `${requestsMax} requests of this agent are already in progress`
    this.#reply(id, replyOf(held instanceof Error ? held : failure('link.busy', { reason })))
    return false
  }

  #handle(id: number, incoming: Incoming): void {
    if (this.#draining) return this.#decline(id)
    incoming.isComplete = true
    const { head, body, cancellation } = incoming
    const { method = 'GET', query = '', streamed } = head
    const { named: namespace = defaultNamespace, path } = splitNamespacePrefix(head.path ?? '/')
    const stamp = head.stamp && stampFrom(head.stamp)
    const { headers, caller } = readRelayMark(head.headers ?? {})
    const request = {
      method,
      namespace,
      path,
      query,
      headers,
      body: body.join(),
      cancellation,
      stamp,
      caller,
      peer: this.#peer,
    }
    // A `caller` is an HTTP client of the other agent, to which a long reply is passed on in pieces.
    const answered = this.#handler(
      streamed ? { ...request, stream: this.#bodies.expect(id, () => {}) } : request,
    ).then((reply) => this.#reply(id, caller ? this.#relayed(incoming, reply) : reply))
    // `drain` waits for writes, because a write that is cut off has an unknown outcome.
    if (!isRead(head)) void answered.then(this.#writes.add(answered))
  }

  /**
   * Streams a long reply. It stays in memory for as long as the HTTP client of the other agent takes to read
   * it, so it needs a reservation, and is refused without one.
   */
  #relayed({ head, cancellation }: Incoming, whole: ApiReply): ApiReply {
    const reply = streamedIfLong(whole)
    // A write has been executed, so its reply cannot be refused. Files and endless streams are not held in
    // memory. A cancelled request has no reader.
    if (!reply.stream || !isRead(head) || !isStreamedText(reply) || cancellation.cancelled) return reply
    const held = holdAnswer(this.#peer.address, whole.stream ?? whole.body)
    if (held instanceof Error) {
      // Lets the handler release the stream that nobody will read.
      cancellation.cancel()
      return replyOf(held)
    }
    cancellation.onCancel(held)
    return { ...reply, stream: observeEnd(reply.stream, () => held()) }
  }

  #decline(id: number): void {
    this.#forget(id)
    this.#outbox.add({ id, declined: true })
  }

  /** Cancels the handler. Its reply, if any, is not sent. */
  #forget(id: number): void {
    const incoming = this.#take(id)
    this.#outbox.drop(id)
    this.#bodies.stopSending(id)
    this.#bodies.cancel(id)
    incoming?.cancellation.cancel()
  }

  #reply(id: number, reply: ApiReply): void {
    const incoming = this.#take(id)
    // The request was cancelled or declined while its handler ran.
    if (!incoming) return
    const { queueBytesMax } = this.#limits
    if (this.#outbox.queuedBytes + reply.body.length > queueBytesMax) {
      const reason = `${queueBytesMax} bytes of replies are already waiting for this agent`
      // Lets the handler release the stream that nobody will read.
      if (reply.stream) incoming.cancellation.cancel()
      // "Try again" would make the caller repeat a write that has been executed.
      const isExecuted = incoming.isComplete && !isRead(incoming.head)
      reply = replyOf(isExecuted ? failure('raft.outcome-unknown') : failure('link.busy', { reason }))
    }
    const { status, headers, body, stream, appliedIndex, appliedTerm, leader } = reply
    const head: ReplyHead = { status, headers }
    if (appliedIndex !== undefined) head.appliedIndex = appliedIndex
    if (appliedTerm !== undefined) head.appliedTerm = appliedTerm
    if (leader !== undefined) head.leader = leader
    if (reply.hasReceipt) head.hasReceipt = true
    // A reply ends the upload of its request's body.
    this.#bodies.cancel(id)
    if (!stream) {
      incoming.release?.()
      return this.#outbox.addWithBody(id, { reply: head }, body)
    }
    this.#outbox.add({ id, reply: { ...head, streamed: true } })
    // The request lives as long as its streamed reply, and so does its reservation.
    const { release } = incoming
    const sendNow = this.#bodies.send(id, release ? observeEnd(stream, () => release()) : stream, () =>
      incoming.cancellation.cancel(),
    )
    reply.onShortPath?.(sendNow)
  }

  #take(id: number): Incoming | undefined {
    const incoming = this.#requests.get(id)
    this.#requests.delete(id)
    incoming?.body.drop()
    return incoming
  }
}

/**
 * Adds the committed log position to each message. The caller stamps its writes with it, which makes them
 * safe to retry. There is none while the cluster accepts no stamps. To save bytes, the cluster's ID is sent
 * only when it changes.
 */
function withCommit(stream: IncomingStream, source: CommitSource): Sink {
  let cluster: string | undefined
  return {
    once: (event, run) => stream.once(event, run),
    write(message, written) {
      const commit = source()
      if (commit) message.position = commit.position
      if (commit && commit.cluster !== cluster) message.cluster = cluster = commit.cluster
      return stream.write(message, written)
    },
  }
}

function stampFrom(stamp: Stamp__Output): Stamp {
  const { id = '', cluster = '', position = 0, isRetry = false, withdrawn = [] } = stamp
  const keys = withdrawn.slice(-withdrawnMax).filter(({ length }) => length === stampKeyBytes)
  return { id, cluster, position, isRetry, withdrawn: keys }
}

/** Has no side effects, so another server can handle it. */
function isRead({ method = 'GET' }: RequestHead__Output): boolean {
  return !isWriteMethod(method)
}
