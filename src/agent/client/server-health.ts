/** What a client agent has learned about each server from its own connections, by address. */
import { BoundedMap } from '../../base/bounded-map.ts'
import type { Clock } from '../../base/clock.ts'

/** How long to avoid a lost or lagging server. Gossip detects a failure faster than this. */
const avoidMs = 15_000
/** The keepalive closes a connection that is stalled from the start within this time. */
export const stalledMs = 15_000
/**
 * Servers in containers get a new address at each start. Beyond this number, the oldest address is forgotten.
 */
const serversMax = 64

/** Caps the estimate, which delays leaving a silent server. Also applies until any server has replied. */
const roundTripMsMax = 750

interface Health {
  avoidedAtMs: number
  brokenAtMs: number
  /** The time of the last probe, or of any faster reply since. */
  roundTripMs?: number | undefined
}

export class ServerHealth {
  readonly #clock: Clock
  readonly #byAddress = new BoundedMap<string, Health>({ countMax: serversMax })
  /** The estimate for servers that have not replied yet. */
  #lastRoundTripMs = roundTripMsMax

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** For a while, requests try other servers first, because connecting to a missing host takes long. */
  avoid(address: string): void {
    this.#entry(address).avoidedAtMs = this.#clock.nowMs()
  }

  trust(address: string): void {
    this.#entry(address).avoidedAtMs = -Infinity
  }

  isAvoided(address: string): boolean {
    return this.#clock.nowMs() < this.#entry(address).avoidedAtMs + avoidMs
  }

  noteBrokenConnection(address: string): void {
    this.avoid(address)
    const health = this.#entry(address)
    health.brokenAtMs = this.#clock.nowMs()
    // The next connection may take another route.
    health.roundTripMs = undefined
  }

  hasBrokenLately(address: string): boolean {
    return this.#clock.nowMs() < this.#entry(address).brokenAtMs + stalledMs
  }

  /** A reply may have waited for a disk or a change, so it can only lower the estimate of the round trip. */
  noteReply(address: string, tookMs: number): void {
    const health = this.#entry(address)
    if (tookMs < (health.roundTripMs ?? roundTripMsMax)) health.roundTripMs = this.#lastRoundTripMs = tookMs
  }

  /** A server answers a probe at once, so that may raise the estimate too. */
  noteProbe(address: string, tookMs: number): void {
    this.#entry(address).roundTripMs = Math.min(roundTripMsMax, tookMs)
  }

  roundTripMs(address: string): number {
    return this.#entry(address).roundTripMs ?? this.#lastRoundTripMs
  }

  #entry(address: string): Health {
    const known = this.#byAddress.get(address)
    if (known) return known
    const health = { avoidedAtMs: -Infinity, brokenAtMs: -Infinity }
    this.#byAddress.set(address, health)
    return health
  }
}
