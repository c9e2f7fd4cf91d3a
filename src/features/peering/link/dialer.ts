/** Keeps one link connected. In each round, it dials the servers of the peer in turn, until one of them leads. */
import type { Clock } from '../../../base/clock.ts'
import type { Lookup } from '../../../net/dial/lookup.ts'
import { pause } from '../../../base/pause.ts'
import type { Registry } from '../../../ports/registry.ts'
import { explainFailures } from '../core/remedies.ts'
import { addressesOf, isAddress } from '../core/token.ts'
import type { Channel } from '../protocol/channel.ts'
import { encode, methods } from '../protocol/messages.ts'
import { leaderHintIn, success, withoutSecret, type PeerError } from '../protocol/peer-error.ts'
import type { DialerRole, Peering } from '../state/peerings.ts'
import { roundDelayMs, type Connect } from './connect.ts'
import type { Link, Stream } from './link.ts'
import { withResolvedNames } from './names.ts'
import { listedWaitMs, SlowAddresses } from './slow-addresses.ts'

/** A stream that ends sooner does not end the backoff. */
const stableStreamMs = 5_000

/** Whether the peer names an address now, or has done so before. */
type Source = 'listed' | 'earlier'

export interface DialerParts {
  readonly link: Pick<
    Link,
    'life' | 'record' | 'isTerminated' | 'earlierAddresses' | 'run' | 'noteFailure' | 'logFailure'
  >
  readonly role: DialerRole
  readonly registry: Pick<Registry, 'datacenter' | 'readBarrier'>
  readonly clock: Clock
  /** Of our own datacenter. */
  readonly leaderAddresses: () => readonly string[]
  readonly connect: Connect
  readonly lookup: Lookup
  readonly newStream: (channel: Channel, address: string) => Stream
}

interface Outcome {
  readonly error: unknown
  /** Undefined if the peer has not accepted the stream. */
  readonly lastedMs?: number | undefined
}

export class Dialer {
  readonly #parts: DialerParts
  /** The last one at each address, since the last stream. */
  readonly #failures = new Map<string, PeerError>()
  readonly #slow: SlowAddresses
  #outageSinceMs: number

  constructor(parts: DialerParts) {
    this.#parts = parts
    this.#slow = new SlowAddresses(parts.clock, (address) => this.#connect(address))
    this.#outageSinceMs = parts.clock.nowMs()
  }

  /** Runs until the link is closed, or the peer has deleted its half. */
  async run(): Promise<void> {
    const { link, clock } = this.#parts
    while (!this.#isOver()) {
      await this.#round()
      link.logFailure()
      await pause(clock, roundDelayMs(clock.nowMs() - this.#outageSinceMs), link.life)
    }
  }

  #isOver(): boolean {
    return this.#parts.link.life.cancelled || this.#parts.link.isTerminated
  }

  /** The roots and addresses may have changed since the link was opened. */
  #peering(): Peering {
    const { record } = this.#parts.link
    return record.current() ?? record.opened
  }

  async #round(): Promise<void> {
    const peering = this.#peering()
    const tried = new Set<string>()
    const hints = new Set<string>()
    const attempt = async (address: string, source: Source): Promise<void> => {
      if (this.#isOver() || tried.has(address)) return
      tried.add(address)
      const error = await this.#attempt(address, source)
      const hint = error && leaderHintIn(error)
      if (hint && isAddress(hint)) hints.add(hint)
    }
    for await (const address of withResolvedNames(this.#addressesOf(peering), this.#parts)) {
      await attempt(address, 'listed')
      if (this.#isOver()) return
    }
    if (peering.manualAddresses.length === 0) {
      // The leader may have joined while the link was down. Only its stream would bring us its address.
      const unknownLeader = hints.values().find((hint) => !tried.has(hint))
      if (unknownLeader) await attempt(unknownLeader, 'listed')
      // Consul lists only its healthy servers. One that was down at the last update may have returned, and lead.
      for (const address of this.#parts.link.earlierAddresses) await attempt(address, 'earlier')
    }
    this.#slow.keepOnly(tried)
    for (const address of this.#failures.keys()) if (!tried.has(address)) this.#failures.delete(address)
    this.#explain()
  }

  /** A namespace of our own datacenter stays reachable although all servers have been replaced, or got new addresses. */
  #addressesOf(peering: Peering): readonly string[] {
    const addresses = peering.pairedNamespace === '' ? peering.addresses : this.#parts.leaderAddresses()
    return addressesOf({ ...peering, addresses })
  }

  /** Resolves with the reason why there is no stream at this address, or no longer. Undefined if that is not known yet. */
  async #attempt(address: string, source: Source): Promise<PeerError | undefined> {
    const outcome = await this.#runStream(address, source)
    if (!outcome) return undefined
    if (outcome.lastedMs !== undefined) this.#failures.clear()
    if ((outcome.lastedMs ?? 0) >= stableStreamMs) this.#outageSinceMs = this.#parts.clock.nowMs()
    return this.#noteFailure(address, outcome.error)
  }

  #noteFailure(address: string, cause: unknown): PeerError {
    const error = withoutSecret(cause, this.#parts.role.secret)
    this.#failures.set(address, error)
    this.#explain()
    return error
  }

  #explain(): void {
    if (this.#failures.size > 0) this.#parts.link.noteFailure(explainFailures(this.#failures))
  }

  #connect(address: string): Promise<Channel> {
    const { link, role, clock, connect } = this.#parts
    const target = { serverName: role.serverName, roots: this.#peering().roots, method: methods.stream }
    return connect(target, { address, clock, life: link.life })
  }

  async #runStream(address: string, source: Source): Promise<Outcome | undefined> {
    const { link, role, registry, newStream } = this.#parts
    let channel: Channel | undefined
    try {
      // A deposed leader's stream would replace that of its successor.
      await registry.readBarrier('default')
      channel = await this.#slow.connect(
        address,
        // An earlier address may belong to a stranger by now, whose certificate explains nothing.
        source === 'earlier'
          ? { waitMs: 0, onLateFailure() {} }
          : { waitMs: listedWaitMs, onLateFailure: (error) => this.#noteFailure(address, error) },
      )
    } catch (error) {
      return { error }
    }
    if (!channel) return undefined
    // No `await` from here to `run`, which must not get a link that has closed meanwhile.
    if (link.life.cancelled) {
      channel.call.close(success)
      return { error: new Error('the link is closed') }
    }
    const open = {
      peerId: role.peerId,
      streamSecret: role.secret,
      origin: { datacenter: registry.datacenter },
    }
    channel.send(encode('Frame', { open }))
    const stream = newStream(channel, address)
    const error = await link.run(stream)
    return { error, lastedMs: stream.view?.ageMs }
  }
}
