/**
 * Lets hosts that start in a storm share the rounds of Raft.
 *
 * A write that is alone in its round costs the servers three times as much as one in a batch. With some dozen
 * starts a second, the writes of each host would still be alone. So the leader then begins the starts at common
 * moments. Their later writes follow at about the same time, and need not be held.
 */
import type { Clock } from '../../base/clock.ts'
import { foldCase } from '../../state/topics.ts'

const roundMs = 250
/** A storm is this many hosts within `stormMs`. Fewer would mostly wait alone. */
const stormHostsMin = 10
const stormMs = 1_000

interface Round {
  readonly hosts: Set<string>
  readonly ended: Promise<void>
}

/** A server has one for all namespaces. */
export class StartRounds {
  readonly #clock: Pick<Clock, 'nowMs' | 'after'>
  /** When each of the latest hosts was noted, oldest first. */
  readonly #latestAtMs = new Map<string, number>()
  #round: Round | undefined

  constructor(clock: Pick<Clock, 'nowMs' | 'after'>) {
    this.#clock = clock
  }

  /** Notes a step of this host's start. Resolves when it may proceed, or is undefined if it may at once. */
  enter(node: string): Promise<void> | undefined {
    const host = foldCase(node)
    if (!this.#noteStart(host)) return undefined
    const round = (this.#round ??= this.#beginRound())
    round.hosts.add(host)
    return round.ended
  }

  isWaiting(node: string): boolean {
    return this.#round?.hosts.has(foldCase(node)) ?? false
  }

  /** Returns whether there is a storm. */
  #noteStart(host: string): boolean {
    const latest = this.#latestAtMs
    const nowMs = this.#clock.nowMs()
    latest.delete(host)
    latest.set(host, nowMs)
    for (const [other, atMs] of latest) {
      if (latest.size <= stormHostsMin && nowMs - atMs < stormMs) break
      latest.delete(other)
    }
    return latest.size === stormHostsMin
  }

  #beginRound(): Round {
    const { promise: ended, resolve } = Promise.withResolvers<void>()
    this.#clock.after(roundMs, () => {
      this.#round = undefined
      resolve()
    })
    return { hosts: new Set(), ended }
  }
}
