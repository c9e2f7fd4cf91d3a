/**
 * Brings a client agent back to its preferred server, and its streams to the current connection. After a
 * restart, a server would otherwise stay without agents, and the others would keep its share for ever. Each
 * agent reviews its choice at times of its own, so they return one by one. A review that changes nothing
 * sends nothing.
 */
import type { Clock } from '../../base/clock.ts'
import type { Random } from '../../base/random.ts'
import type { Stop } from '../../base/stop.ts'
import type { AgentLink } from '../link/index.ts'
import type { ServerMember } from '../membership/tags.ts'
import type { LeaderProbes } from './leader-probes.ts'
import type { ServerChoice } from './server-choice.ts'

interface RebalancerParts {
  readonly choice: Pick<ServerChoice, 'usual' | 'preferred' | 'isUsual' | 'returnTo'>
  readonly probes: Pick<LeaderProbes, 'probe'>
  readonly link: Pick<AgentLink, 'connectionId' | 'reconnectIfAsked'>
  readonly clock: Clock
  readonly random: Random
}

export interface OpenStream {
  readonly server: ServerMember
  readonly connectionId: number | undefined
  /** Ends the stream, so that its reader opens it again. */
  readonly leave: () => void
}

export class Rebalancer {
  readonly #parts: RebalancerParts
  readonly #reviewMs: number
  readonly #streams = new Set<OpenStream>()
  #reviewAtMs: number
  /** Runs only while there are streams. Without any, the next request is early enough. */
  #cancelTimer: Stop | undefined

  /** Reviews are `reviewMs` apart, plus up to half as long again. */
  constructor(parts: RebalancerParts, reviewMs: number) {
    this.#parts = parts
    this.#reviewMs = reviewMs
    this.#reviewAtMs = this.#nextReviewMs()
  }

  /** Call the returned function when the stream has ended. */
  follow(stream: OpenStream): Stop {
    this.#streams.add(stream)
    this.#schedule()
    return () => {
      this.#streams.delete(stream)
      if (this.#streams.size > 0) return
      this.#cancelTimer?.()
      this.#cancelTimer = undefined
    }
  }

  reviewIfDue(): void {
    if (this.#parts.clock.nowMs() < this.#reviewAtMs) return
    this.#reviewAtMs = this.#nextReviewMs()
    void this.#review()
  }

  #nextReviewMs(): number {
    const { clock, random } = this.#parts
    return clock.nowMs() + this.#reviewMs * (1 + random.next() / 2)
  }

  #schedule(): void {
    const { clock } = this.#parts
    this.#cancelTimer ??= clock.after(Math.ceil(this.#reviewAtMs - clock.nowMs()), () => {
      this.#cancelTimer = undefined
      this.reviewIfDue()
      this.#schedule()
    })
  }

  async #review(): Promise<void> {
    const { choice, link } = this.#parts
    const preferred = choice.preferred()
    // A firewall may hide that server from this agent alone. Without the probe, each review would then cost
    // its callers a timeout, and its cache the confirmations.
    if (preferred && !choice.isUsual(preferred) && (await this.#works(preferred))) choice.returnTo(preferred)
    const asked = choice.usual([])
    if (asked) await link.reconnectIfAsked(asked.address)
    // If that has failed, as with an expired certificate, this chooses another server.
    const usual = choice.usual([])
    for (const { server, connectionId, leave } of this.#streams)
      if (server.address !== usual?.address || connectionId !== link.connectionId(server.address)) leave()
  }

  /** A server that has just started may be too busy with handshakes to answer the first probe in time. */
  async #works(server: ServerMember): Promise<boolean> {
    const { probes } = this.#parts
    return (await probes.probe(server)) === 'has-leader' || (await probes.probe(server)) === 'has-leader'
  }
}
