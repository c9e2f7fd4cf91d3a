/**
 * One stream, the same in both roles. Reading never waits for sending or for Raft. If it did, two clusters with many
 * services would each fill the other's window, and both would wait forever.
 */
import { Cancellation } from '../../../base/cancellation.ts'
import { pause } from '../../../base/pause.ts'
import type { Frame } from '../../../gen/peering/Frame.ts'
import type { Repeat } from '../../../server/leader/task-loop.ts'
import type { StreamView } from '../core/status.ts'
import { messageBytesMax, type Channel } from '../protocol/channel.ts'
import { decode, encode, resourceTypes } from '../protocol/messages.ts'
import { asPeerError, PeerError, statusOf } from '../protocol/peer-error.ts'
import { isDialer, type Peering } from '../state/peerings.ts'
import { Exporter } from './exporter.ts'
import { Importer } from './importer.ts'
import type { Link } from './link.ts'
import type { Links } from './links.ts'
import { RouteFollower } from './route-follower.ts'
import { Workload } from './workload.ts'

const heartbeatMs = 15_000
const silenceMs = 40_000
/** The exporter stops far below this, so only the acknowledgements for a peer that never reads can reach it. */
const queuedBytesMax = 2 * messageBytesMax
/** A nonce is only echoed. */
const nonceLengthMax = 256

interface SessionParts {
  readonly links: Links
  readonly link: Link
  /** As it is when the stream begins. */
  readonly peering: Peering
  readonly channel: Channel
}

export class Session {
  readonly importer: Importer
  readonly exporter: Exporter
  readonly #parts: SessionParts
  /** Only for a dialer. */
  readonly #route: RouteFollower | undefined
  readonly #subscriptions: readonly string[]
  readonly #life = new Cancellation()
  readonly #ended = Promise.withResolvers<PeerError>()
  /** When the first message came, which shows that the peer has accepted the stream. */
  #heardAtMs: number | undefined
  #lastBytesAtMs: number

  constructor(parts: SessionParts) {
    const { links, link, peering, channel } = parts
    const { service, list, roots, addresses } = resourceTypes
    this.#parts = parts
    this.#subscriptions = isDialer(peering) ? [service, list, roots, addresses] : [service, list]
    this.#route = isDialer(peering) ? new RouteFollower(links, peering) : undefined
    this.#lastBytesAtMs = this.#nowMs()
    this.importer = new Importer({ links, peering, fail: (error) => this.end(error) })
    this.exporter = new Exporter({
      links,
      peering,
      channel,
      send: (resource) => {
        link.lastSendMs = links.ports.registry.nowMs()
        this.#send({ resource })
      },
    })
  }

  /** Undefined until the peer has accepted the stream. */
  get view(): StreamView | undefined {
    if (this.#heardAtMs === undefined) return undefined
    return { ageMs: this.#nowMs() - this.#heardAtMs, isApplied: this.importer.isApplied }
  }

  /** Resolves with the reason why the stream has ended. */
  run(repeat: Repeat): Promise<PeerError> {
    const { peering, channel } = this.#parts
    channel.onBytes = () => (this.#lastBytesAtMs = this.#nowMs())
    for (const type of this.#subscriptions) this.#send({ request: { peerId: peering.peerId, type } })
    this.#life.onCancel(repeat(this.importer.task()))
    this.#life.onCancel(repeat(this.exporter.task()))
    if (this.#route) this.#life.onCancel(repeat(this.#route.task()))
    void this.#sendHeartbeats()
    void this.#endWhenSilent()
    this.#read().catch((error: unknown) => this.end(asPeerError(error)))
    return this.#ended.promise
  }

  /** Tells the peer that the peering is deleted. */
  terminate(): void {
    this.#send({ terminated: {} })
    this.end(new PeerError('ended', 'the peering was deleted'))
  }

  end(error: PeerError): void {
    if (this.#life.cancelled) return
    this.#life.cancel()
    this.#parts.channel.call.close(statusOf(error))
    this.#parts.link.release(this)
    this.#ended.resolve(error)
  }

  async #read(): Promise<void> {
    const workload = new Workload(this.#parts.links.ports.tools.clock)
    for (;;) {
      const message = await this.#parts.channel.receive(messageBytesMax)
      // A stream closes only when its last bytes are read.
      if (!this.#life.cancelled) workload.charge(() => this.#take(decode('Frame', message)))
      // A peer that floods us fills only its own window meanwhile, and then waits.
      await workload.rest(this.#life)
    }
  }

  #take({ request, resource, heartbeat, terminated }: Frame): void {
    const { links, link, peering } = this.#parts
    if (terminated) {
      link.isTerminated = true
      return this.end(new PeerError('ended', 'the peer has deleted the peering'))
    }
    if (this.#heardAtMs === undefined) {
      this.#heardAtMs = this.#nowMs()
      links.wake()
    }
    if (heartbeat) link.lastHeartbeatMs = links.ports.registry.nowMs()
    if (request) this.exporter.take(request)
    const { type = '', id = '', nonce = '', content } = resource ?? {}
    if (!this.#subscriptions.includes(type)) return
    link.lastReceiveMs = links.ports.registry.nowMs()
    const value = (content?.value as Buffer | undefined) ?? Buffer.alloc(0)
    if (type === resourceTypes.service || type === resourceTypes.list) this.importer.take(type, id, value)
    else this.#route?.take(type, value)
    // Without a nonce, this would be a second subscription.
    if (nonce !== '' && nonce.length <= nonceLengthMax)
      this.#send({ request: { peerId: peering.peerId, type, nonce } })
  }

  #send(frame: Frame): void {
    const { channel } = this.#parts
    if (channel.queuedBytes > queuedBytesMax) this.end(new PeerError('ended', 'the peer does not read'))
    else if (!this.#life.cancelled) channel.send(encode('Frame', frame))
  }

  async #sendHeartbeats(): Promise<void> {
    while (!this.#life.cancelled) {
      await pause(this.#parts.links.ports.tools.clock, heartbeatMs, this.#life)
      this.#send({ heartbeat: {} })
    }
  }

  async #endWhenSilent(): Promise<void> {
    const leftMs = (): number => this.#lastBytesAtMs + silenceMs - this.#nowMs()
    while (!this.#life.cancelled && leftMs() > 0)
      await pause(this.#parts.links.ports.tools.clock, Math.ceil(leftMs()), this.#life)
    this.end(new PeerError('unreachable', `the peer was silent for ${silenceMs / 1_000} s`))
  }

  #nowMs(): number {
    return this.#parts.links.ports.tools.clock.nowMs()
  }
}
