/** Keeps one link connected. In each round, it dials the servers of the peer in turn, until one of them leads. */
import type { Clock } from '../../../base/clock.ts'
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

/** A stream that ends sooner does not end the backoff. */
const stableStreamMs = 5_000

export interface DialerParts {
  readonly link: Pick<Link, 'life' | 'record' | 'isTerminated' | 'run' | 'noteFailure' | 'logFailure'>
  readonly role: DialerRole
  readonly registry: Pick<Registry, 'datacenter' | 'readBarrier'>
  readonly clock: Clock
  /** Of our own datacenter. */
  readonly leaderAddresses: () => readonly string[]
  readonly connect: Connect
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
  #outageSinceMs: number

  constructor(parts: DialerParts) {
    this.#parts = parts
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
    const addresses = new Set(this.#addressesOf(peering))
    for (const address of this.#failures.keys()) if (!addresses.has(address)) this.#failures.delete(address)
    let unknownLeader: string | undefined
    for (const address of addresses) {
      if (this.#isOver()) return
      const hint = leaderHintIn(await this.#attempt(address))
      if (hint && isAddress(hint) && !addresses.has(hint)) unknownLeader ??= hint
    }
    // The leader may have joined while the link was down. Only its stream would bring us its address.
    const followsHints = peering.manualAddresses.length === 0
    if (unknownLeader && followsHints && !this.#isOver()) await this.#attempt(unknownLeader)
  }

  /** A namespace of our own datacenter stays reachable although all servers have been replaced, or got new addresses. */
  #addressesOf(peering: Peering): readonly string[] {
    const addresses = peering.pairedNamespace === '' ? peering.addresses : this.#parts.leaderAddresses()
    return addressesOf({ ...peering, addresses })
  }

  /** Resolves with the reason why there is no stream at this address, or no longer. */
  async #attempt(address: string): Promise<PeerError> {
    const { link, role, clock } = this.#parts
    const outcome = await this.#runStream(address)
    const error = withoutSecret(outcome.error, role.secret)
    if (outcome.lastedMs !== undefined) this.#failures.clear()
    if ((outcome.lastedMs ?? 0) >= stableStreamMs) this.#outageSinceMs = clock.nowMs()
    this.#failures.set(address, error)
    link.noteFailure(explainFailures(this.#failures))
    return error
  }

  async #runStream(address: string): Promise<Outcome> {
    const { link, role, registry, clock, connect, newStream } = this.#parts
    const target = { serverName: role.serverName, roots: this.#peering().roots, method: methods.stream }
    let channel: Channel
    try {
      // A deposed leader's stream would replace that of its successor.
      await registry.readBarrier('default')
      channel = await connect(target, { address, clock, life: link.life })
    } catch (error) {
      return { error }
    }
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
