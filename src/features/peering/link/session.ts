/**
 * One stream, the same in both roles. Reading never waits for sending or for Raft. If it did, two clusters with many
 * services would each fill the other's window, and both would wait forever.
 */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import { pause } from '../../../base/pause.ts'
import { withTimeout } from '../../../base/timeout.ts'
import type { Frame } from '../../../gen/peering/Frame.ts'
import type { Repeat } from '../../../server/leader/task-loop.ts'
import type { StreamView } from '../core/status.ts'
import { messageBytesMax, type Channel } from '../protocol/channel.ts'
import { decode, encode, resourceTypes } from '../protocol/messages.ts'
import { asPeerError, excerpt, PeerError, statusOf } from '../protocol/peer-error.ts'
import { roleOf } from '../state/peerings.ts'
import { Exporter, type ExporterPorts } from './exporter.ts'
import { Importer, type ImporterPorts } from './importer.ts'
import type { Link, Stream } from './link.ts'
import { RouteFollower } from './route-follower.ts'
import { Workload } from './workload.ts'

const heartbeatMs = 15_000
const silenceMs = 40_000
/** How long a second stream waits for a sign of life on this one. */
const answerMs = 2_000
/** How long a peer may take to work through its backlog and reach the news of a deletion. */
const farewellMs = 300_000
/** The exporter stops far below this, so only the acknowledgements for a peer that never reads can reach it. */
const queuedBytesMax = 2 * messageBytesMax
/** A nonce is only echoed. */
const nonceLengthMax = 256

/** What all streams of a namespace use. */
export type SessionPorts = ImporterPorts & ExporterPorts

interface SessionParts {
  readonly link: Pick<
    Link,
    'record' | 'noteAccepted' | 'noteTraffic' | 'noteDroppedAddresses' | 'noteTerminated' | 'release'
  >
  readonly channel: Channel
  readonly address: string
}

export class Session implements Stream {
  readonly #parts: SessionParts
  readonly #clock: Clock
  readonly #importer: Importer
  readonly #exporter: Exporter
  /** Only for a dialer. */
  readonly #route: RouteFollower | undefined
  readonly #subscriptions: readonly string[]
  readonly #life = new Cancellation()
  /** Ends with the call, which outlasts `#life` after a deletion. */
  readonly #connection = new Cancellation()
  readonly #ended = Promise.withResolvers<PeerError>()
  /** When the first message came, which shows that the peer has accepted the stream. */
  #heardAtMs: number | undefined
  #lastBytesAtMs: number
  /** Shared, because HTTP/2 fails pings beyond a few open ones. */
  #ping: Promise<boolean> | undefined

  constructor(parts: SessionParts, ports: SessionPorts) {
    const { link, channel } = parts
    const { record } = link
    const { service, list, roots, addresses } = resourceTypes
    const isDialer = roleOf(record.opened).kind === 'dialer'
    this.#parts = parts
    this.#clock = ports.clock
    this.#subscriptions = isDialer ? [service, list, roots, addresses] : [service, list]
    this.#route = isDialer
      ? new RouteFollower(record, (dropped) => link.noteDroppedAddresses(dropped))
      : undefined
    this.#lastBytesAtMs = this.#clock.nowMs()
    this.#importer = new Importer({ ...ports, record, fail: (error) => this.end(error) })
    this.#exporter = new Exporter({
      ...ports,
      record,
      channel,
      send: (resource) => {
        link.noteTraffic('send')
        this.#send({ resource })
      },
    })
  }

  get address(): string {
    return this.#parts.address
  }

  get view(): StreamView | undefined {
    if (this.#heardAtMs === undefined) return undefined
    return { ageMs: this.#clock.nowMs() - this.#heardAtMs, isApplied: this.#importer.isApplied }
  }

  get problems(): readonly string[] | undefined {
    if (!this.#importer.isApplied) return undefined
    const ofImports = Array.from(
      this.importProblems,
      ([name, problem]) => `import of ${excerpt(name, 64)}: ${problem}`,
    )
    return [...ofImports, ...this.#exporter.problems]
  }

  get importProblems(): ReadonlyMap<string, string> {
    return this.#importer.problems
  }

  get importedNames(): readonly string[] | undefined {
    return this.#importer.names
  }

  get missing(): string | undefined {
    return this.#importer.missing
  }

  run(repeat: Repeat): Promise<PeerError> {
    const { link, channel } = this.#parts
    channel.onBytes = () => (this.#lastBytesAtMs = this.#clock.nowMs())
    for (const type of this.#subscriptions)
      this.#send({ request: { peerId: link.record.opened.peerId, type } })
    this.#life.onCancel(repeat(this.#importer.task()))
    this.#life.onCancel(repeat(this.#exporter.task()))
    if (this.#route) this.#life.onCancel(repeat(this.#route.task()))
    void this.#sendHeartbeats()
    void this.#endWhenSilent()
    this.#read().catch((error: unknown) => this.end(asPeerError(error)))
    return this.#ended.promise
  }

  async isAnswering(): Promise<boolean> {
    this.#ping ??= this.#parts.channel.call.ping?.().finally(() => (this.#ping = undefined))
    if (!this.#ping) return false
    const { promise: outcome, resolve } = Promise.withResolvers<boolean>()
    const forget = this.#life.onCancel(() => resolve(false))
    void this.#ping.then(resolve)
    const isAnswered = await withTimeout(this.#clock, answerMs, outcome).finally(forget)
    // On a slow link, the answer waits behind long messages. Their bytes are a sign of life too.
    return isAnswered ?? this.#clock.nowMs() - this.#lastBytesAtMs < answerMs / 2
  }

  /**
   * The news waits behind the services that the peer has not stored yet, and Consul drops that backlog as soon as it
   * cannot acknowledge one of them. It would keep our instances. So the call stays open until the peer ends it.
   */
  terminate(): void {
    const deleted = new PeerError('ended', 'the peering was deleted')
    this.#send({ terminated: {} })
    this.#release(deleted)
    void pause(this.#clock, farewellMs, this.#connection).then(() => this.end(deleted))
  }

  end(error: PeerError): void {
    if (this.#connection.cancelled) return
    this.#connection.cancel()
    this.#parts.channel.call.close(statusOf(error))
    this.#release(error)
  }

  #release(error: PeerError): void {
    if (this.#life.cancelled) return
    this.#life.cancel()
    this.#parts.link.release(this, error)
    this.#ended.resolve(error)
  }

  async #read(): Promise<void> {
    const workload = new Workload(this.#clock)
    for (;;) {
      const message = await this.#parts.channel.receive(messageBytesMax)
      // A stream closes only when its last bytes are read.
      if (!this.#life.cancelled) workload.charge(() => this.#take(decode('Frame', message)))
      // A peer that floods us fills only its own window meanwhile, and then waits.
      await workload.rest(this.#connection)
    }
  }

  #take({ request, resource, heartbeat, terminated }: Frame): void {
    const { link } = this.#parts
    if (terminated) {
      link.noteTerminated()
      return this.end(new PeerError('ended', 'the peer has deleted the peering'))
    }
    if (this.#heardAtMs === undefined) {
      this.#heardAtMs = this.#clock.nowMs()
      link.noteAccepted(this)
    }
    if (heartbeat) link.noteTraffic('heartbeat')
    if (request) this.#exporter.take(request)
    const { type = '', id = '', nonce = '', content } = resource ?? {}
    if (!this.#subscriptions.includes(type)) return
    link.noteTraffic('receive')
    const value = (content?.value as Buffer | undefined) ?? Buffer.alloc(0)
    if (type === resourceTypes.service || type === resourceTypes.list) this.#importer.take(type, id, value)
    else this.#route?.take(type, value)
    // Without a nonce, this would be a second subscription.
    if (nonce !== '' && nonce.length <= nonceLengthMax)
      this.#send({ request: { peerId: link.record.opened.peerId, type, nonce } })
  }

  #send(frame: Frame): void {
    const { channel } = this.#parts
    if (channel.queuedBytes > queuedBytesMax) this.end(new PeerError('ended', 'the peer does not read'))
    else if (!this.#life.cancelled) channel.send(encode('Frame', frame))
  }

  async #sendHeartbeats(): Promise<void> {
    while (!this.#life.cancelled) {
      await pause(this.#clock, heartbeatMs, this.#life)
      this.#send({ heartbeat: {} })
    }
  }

  async #endWhenSilent(): Promise<void> {
    const leftMs = (): number => this.#lastBytesAtMs + silenceMs - this.#clock.nowMs()
    while (!this.#connection.cancelled && leftMs() > 0)
      await pause(this.#clock, Math.ceil(leftMs()), this.#connection)
    this.end(new PeerError('unreachable', `the peer was silent for ${silenceMs / 1_000} s`))
  }
}
