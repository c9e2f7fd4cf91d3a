/** Subscriptions of Consul agents: blocking queries whose results are sent as changes. */
import { status, type Server as GrpcServer, type ServerWritableStream } from '@grpc/grpc-js'
import { Cancellation } from '../../base/cancellation.ts'
import { codeOf } from '../../base/error-code.ts'
import { InvariantViolation } from '../../base/invariant.ts'
import type { Logger } from '../../base/logger.ts'
import { foreignScopeOf, type Scope } from '../../formats/msgpack/value.ts'
import { createFollow, type Follow } from '../../follow/follow.ts'
import type { Question__Output as Question } from '../../gen/subscribe/Question.ts'
import {
  apiRequest,
  isBehind,
  isLagging,
  isPartial,
  peerAddress,
  type ApiHandler,
  type ApiReply,
} from '../../ports/request.ts'
import { omissionsHeader } from '../../ports/route.ts'
import { scopeRefusal } from '../arguments.ts'
import { encodeEvent, subscriptionService } from './contract.ts'
import { Feeds, type Feed } from './feeds.ts'
import { topics } from './topics.ts'
import type { View } from './view.ts'

type Subscriber = ServerWritableStream<Question, Buffer>

/** Ends a subscription with an error. Never `ABORTED`: agents would discard their list, and hand out an empty one. */
class SubscriptionError extends Error {
  readonly code: status

  constructor(code: status, message: string) {
    super(message)
    this.code = code
  }
}

/** After this time, permissions are checked again even if nothing has changed. */
const waitMs = 60_000

export class Subscriptions {
  readonly #handler: ApiHandler
  readonly #follow: Follow
  readonly #log: Logger
  readonly #feeds = new Feeds()
  readonly #stopping = new Cancellation()
  #server: GrpcServer | undefined

  constructor(handler: ApiHandler, log: Logger) {
    this.#handler = handler
    this.#follow = createFollow({ handler })
    this.#log = log
  }

  addTo(server: GrpcServer): void {
    this.#server = server
    server.addService(subscriptionService, { Subscribe: (call: Subscriber) => void this.#serve(call) })
  }

  /** Sends all subscribers to other servers. They keep their lists meanwhile. */
  stop(): void {
    this.#server?.tryShutdown(() => {})
    this.#stopping.cancel()
  }

  async #serve(call: Subscriber): Promise<void> {
    const cancellation = new Cancellation()
    const forget = this.#stopping.onCancel(() => cancellation.cancel())
    call.on('cancelled', () => cancellation.cancel())
    try {
      await this.#subscribe(call, cancellation)
      if (!call.cancelled) throw new SubscriptionError(status.UNAVAILABLE, 'this server is stopping')
    } catch (error) {
      if (error instanceof InvariantViolation) throw error
      if (!call.cancelled)
        call.emit('error', error instanceof SubscriptionError ? error : this.#internalError(error))
    } finally {
      forget()
      cancellation.cancel()
    }
  }

  #internalError(error: unknown): SubscriptionError {
    this.#log.error('internal error in a subscription of a Consul agent', { error })
    return new SubscriptionError(status.INTERNAL, "internal error; see the server's log for details")
  }

  /** Returns when the subscription is cancelled. */
  async #subscribe(call: Subscriber, cancellation: Cancellation): Promise<void> {
    const { Topic: number = 0, Key = '', NamedSubject, Datacenter = '' } = call.request
    const topic = topics.get(number)
    if (!topic)
      throw new SubscriptionError(
        status.INVALID_ARGUMENT,
        `topic ${number} is not supported: only instances, proxies and service names can be followed`,
      )
    const scope = scopeOf(call.request) ?? scopeOf(NamedSubject ?? {})
    if (scope && scope.field !== 'PeerName')
      throw new SubscriptionError(status.INVALID_ARGUMENT, scopeRefusal(scope))
    const peer = scope ? `&peer=${encodeURIComponent(scope.name)}` : ''
    const target = `${topic.path(NamedSubject?.Key || Key)}?dc=${encodeURIComponent(Datacenter)}${peer}${topic.options ?? ''}`
    const feed = this.#feeds.join(target, topic)
    try {
      await this.#send(call, feed, target, cancellation)
    } finally {
      this.#feeds.leave(target, feed)
    }
  }

  async #send(call: Subscriber, feed: Feed, target: string, cancellation: Cancellation): Promise<void> {
    const { Token: token = '', Index: known = 0 } = call.request
    const headers = { [omissionsHeader]: '1', ...(token !== '' && { 'x-consul-token': token }) }
    const peer = {
      address: peerAddress(call.getPeer(), { hasPort: true }),
      isLegacy: true,
      isSubscribed: true,
    }
    const ask = (options: string): Promise<ApiReply> =>
      this.#handler({ ...apiRequest('GET', target + options), headers, cancellation, peer })
    let first = await ask('')
    if (codeOf(first) === 'raft.no-leader' && !cancellation.cancelled) first = await ask('&stale')
    if (cancellation.cancelled) return
    if (isBehind(accepted(first), known))
      throw new SubscriptionError(
        status.UNAVAILABLE,
        "this server has no leader, and its data is older than the agent's",
      )
    let view = viewIn(feed, first)
    for (const event of await opening(view, first, known)) await write(call, event)
    // Without a leader, agents keep what they have, so this server may be behind.
    const request = {
      subject: target,
      target: () => `${target}&stale`,
      headers,
      waitMs,
      knownIndex: () => view.index,
      cancellation,
    }
    for await (const reply of this.#follow(request, accepted)) {
      // The index does not rise if the token's permissions changed, or the cluster was rebuilt.
      const next = viewIn(feed, reply, view)
      if (next === view && isLagging(reply))
        throw new SubscriptionError(status.UNAVAILABLE, 'this server lags behind its leader')
      if (next !== view) for (const event of next.changesSince(view)) await write(call, event)
      view = next
    }
  }
}

/** Returns the reply, or throws the error that ends the subscription. */
function accepted(reply: ApiReply): ApiReply {
  if (reply.status === 200) return reply
  throw new SubscriptionError(
    reply.status === 403 ? status.PERMISSION_DENIED : status.UNAVAILABLE,
    reply.body.toString(),
  )
}

function scopeOf({
  PeerName = '',
  Partition = '',
  Namespace = '',
}: Pick<Question, 'PeerName' | 'Partition' | 'Namespace'>): Scope | undefined {
  return foreignScopeOf({
    PeerName: Buffer.from(PeerName),
    Partition: Buffer.from(Partition),
    Namespace: Buffer.from(Namespace),
  })
}

function viewIn(feed: Feed, { headers, body }: ApiReply, own?: View): View {
  return feed.view(Number(headers['X-Consul-Index']), body, own)
}

/** The first events for an agent that has the result at index `known`, or has none if that is 0. */
async function opening(view: View, reply: ApiReply, known: number): Promise<readonly Buffer[]> {
  const { index: Index } = view
  const rows = await view.snapshot()
  // The agent has no row that this result lacks, so it need not discard its list.
  if (known === Index && !isPartial(reply)) return rows
  const reset = known > 0 ? [encodeEvent({ Index, NewSnapshotToFollow: true })] : []
  return [...reset, ...rows, encodeEvent({ Index, EndOfSnapshot: true })]
}

/** Waits for slow agents, so that they receive the newest state instead of a queue. */
function write(call: Subscriber, event: Buffer): Promise<void> | undefined {
  if (call.write(event) || call.cancelled) return undefined
  return new Promise((resolve) => {
    const end = (): void => {
      call.off('drain', end).off('cancelled', end)
      resolve()
    }
    call.on('drain', end).on('cancelled', end)
  })
}
