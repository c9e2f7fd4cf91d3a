/**
 * The gossip protocol as a function of its inputs. Set the time with `advance`, then pass in packets, streams and ticks,
 * and finally carry out what `takeEffects` returns.
 */
import type { Address } from '../../base/net/address.ts'
import type { Logger } from '../../base/logger.ts'
import type { Random } from '../../base/random.ts'
import type { PoolSettings } from '../ports.ts'
import type { PushPull } from '../wire/frame.ts'
import { decodePacket } from '../wire/packet.ts'
import { readCandidate } from './admission.ts'
import { Warnings } from './warnings.ts'
import { noEffects, type Context, type Effects } from './context.ts'
import { packetBytesMax } from './packet-sender.ts'
import { Serf, type SerfParts } from './serf.ts'
import { StateEncoder } from './state-encoder.ts'
import { Timers } from './timers.ts'
import { lanTiming } from './timing.ts'

export interface PoolCoreParts extends Pick<SerfParts, 'drops'> {
  readonly settings: Pick<
    PoolSettings,
    'name' | 'tags' | 'refuse' | 'refuseUnion' | 'timing' | 'nameLost' | 'nameClaimed'
  >
  /** The address announced to others. Must be an IP address, not a name or a wildcard. */
  readonly address: Address
  /** Bytes that label and encryption add to each packet. 0 by default. */
  readonly overheadBytes?: number
  /**
   * Lets thousands of simulated members in one process share decoded
   * messages. By default each member decodes its own.
   */
  readonly read?: typeof readCandidate
  readonly random: Random
  readonly log: Logger
}

export class PoolCore {
  readonly serf: Serf
  readonly #context: Context
  readonly #encoder = new StateEncoder()

  constructor(parts: PoolCoreParts) {
    const { settings, address, overheadBytes = 0, read = readCandidate, random, log } = parts
    const timing = { ...lanTiming, ...settings.timing }
    const timers = new Timers(2 * timing.probeIntervalMs)
    const warnings = new Warnings(log, timers)
    this.#context = {
      timers,
      timing,
      random,
      warnings,
      read,
      packetBytesMax: packetBytesMax - overheadBytes,
      effects: noEffects(),
    }
    this.serf = new Serf({ context: this.#context, settings, address, drops: parts.drops })
  }

  /**
   * Takes monotonic milliseconds. Runs no timers, because packets that
   * already arrived must be handled before timeouts.
   */
  advance(nowMs: number): void {
    this.#context.timers.advance(nowMs)
  }

  /** Runs all timers that are due. */
  tick(): void {
    this.#context.timers.runDue()
  }

  untilNextMs(): number | undefined {
    return this.#context.timers.untilNextMs()
  }

  packet(from: Address, bytes: Buffer): void {
    const { messages, refusal } = decodePacket(bytes)
    if (refusal !== undefined) this.warnRefused(from, refusal)
    for (const message of messages) this.serf.swim.receive(from, message)
  }

  warnRefused(from: Address, reason: string): void {
    this.#context.warnings.warn('refused a gossip message', { ...from, reason })
  }

  /** Returns the frame that starts or answers a push/pull. */
  localState(join: boolean): Buffer {
    return this.#encoder.encode(join, this.serf.swim.peers(), this.serf.sharedState())
  }

  /**
   * Merges a state that another member sent. `asked` means that it answers ours, which went to `contact`.
   * Returns the reason if the state was refused.
   */
  merge(state: PushPull, asked: boolean, contact?: Address): string | undefined {
    const refusal = state.join ? this.serf.swim.remote.unionRefusalReason(state.nodes) : undefined
    if (refusal !== undefined) return refusal
    this.serf.merge(state, asked && state.join)
    if (contact && state.join) this.serf.swim.followUp(contact, state.nodes)
    return undefined
  }

  takeEffects(): Effects {
    const { effects } = this.#context
    this.#context.effects = noEffects()
    return effects
  }
}
