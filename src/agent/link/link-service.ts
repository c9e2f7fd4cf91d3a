import { setTimeout as delay } from 'node:timers/promises'
import { Metadata, status, type Server } from '@grpc/grpc-js'
import { MemoryPool } from '../../system/memory.ts'
import type { ApiHandler } from '../../ports/request.ts'
import { linkLimits, type LinkLimits } from './limits.ts'
import { guardedLinkService } from './service-definition.ts'
import { LinkSession, type CommitSource, type IncomingStream } from './session.ts'

/** Enough time for a caller whose request was declined to send it to another server. */
const drainMs = 250

/** Handles requests that other agents send with `AgentLink`. */
export class LinkService {
  readonly #handler: ApiHandler
  readonly #datacenter: string
  readonly #limits: LinkLimits
  readonly #sessions = new Set<LinkSession>()
  readonly #arriving: MemoryPool
  readonly #commit: CommitSource
  #draining = false

  /** Rejects streams for a server of another `datacenter`. */
  constructor(
    handler: ApiHandler,
    datacenter: string,
    limits: LinkLimits = linkLimits,
    commit: CommitSource = () => undefined,
  ) {
    this.#commit = commit
    this.#handler = handler
    this.#datacenter = datacenter
    this.#limits = limits
    this.#arriving = new MemoryPool('incoming', limits.arrivingBytesMax)
  }

  addTo(server: Server): void {
    server.addService(guardedLinkService, { Exchange: (stream: IncomingStream) => this.#accept(stream) })
  }

  /** Certificates and keys are checked only when a connection opens, and agents keep theirs for as long as they can. */
  askToReconnect(): void {
    for (const session of this.#sessions) session.askToReconnect()
  }

  /**
   * For a server that is about to stop: declines blocking queries and all new requests, so that their callers
   * use another server. Resolves when all pending writes are answered, or after `graceMs`.
   */
  async drain(graceMs: number): Promise<void> {
    this.#draining = true
    await Promise.race([this.#drainAndLinger(), delay(graceMs, undefined, { ref: false })])
  }

  /**
   * A caller that has just got its reply often sends the next write at once. If the connection closed then,
   * that write would end with an unknown outcome, although nobody had begun it. So while callers are
   * connected, the server stays a moment longer to decline such requests.
   */
  async #drainAndLinger(): Promise<void> {
    await this.#drained()
    if (this.#sessions.size > 0) await delay(drainMs)
    await this.#drained()
  }

  async #drained(): Promise<void> {
    await Promise.all([...this.#sessions].map((session) => session.drain()))
  }

  #accept(stream: IncomingStream): void {
    const [meant] = stream.metadata.get('datacenter')
    // When an address is reused, gossip reports its former owner for a few seconds. A write for that server
    // would otherwise be acknowledged in the wrong datacenter.
    if (meant !== this.#datacenter) {
      const details = `this is a server of ${this.#datacenter}, not of ${String(meant)}`
      return void stream.emit('error', { code: status.FAILED_PRECONDITION, details })
    }
    stream.sendMetadata(new Metadata())
    const session = new LinkSession(stream, this.#handler, {
      limits: this.#limits,
      arriving: this.#arriving,
      commit: this.#commit,
    })
    this.#sessions.add(session)
    // A caller that connects to a stopping server is declined like the others.
    if (this.#draining) void session.drain()
    const end = () => {
      // One stream can emit several of the events below.
      if (this.#sessions.delete(session)) session.end()
    }
    stream.on('data', (frames) => session.receive(frames))
    for (const event of ['end', 'cancelled', 'error']) stream.on(event, end)
  }
}
