/**
 * The leader asks single agents over gossip to compare their node with the catalog. That costs nothing while nothing happens,
 * and needs neither a token nor a connection to the leader.
 */
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { Stop } from '../../base/stop.ts'
import type { GossipPool, PoolMember } from '../../gossip/index.ts'
import { releaseTag } from './tags.ts'

const name = 'proconsul:sync'
const payload = Buffer.alloc(0)
/** Every query passes through all agents. With one in this time, a mass of changes causes no mass of reads either. */
const everyMs = 1_000
/** Leaves room for the rest of a query, which may have 1,024 bytes. */
const namesBytesMax = 600
/** Gossip may lose a query. Agents of 0.5.0 never answer. */
const attemptsMax = 3

export function onSyncRequest(pool: Pick<GossipPool, 'onQuery'>, run: () => void): Stop {
  return pool.onQuery(name, () => {
    run()
    return payload
  })
}

interface Parts {
  readonly pool: Pick<GossipPool, 'query'>
  readonly clock: Clock
  readonly log: Logger
}

export class SyncRequests {
  readonly #parts: Parts
  /** The attempts that are left, by name. It has at most one entry for each member. */
  readonly #waiting = new Map<string, number>()
  #cancelPause: Stop | undefined
  #isStopped = false

  constructor(parts: Parts) {
    this.#parts = parts
  }

  add(member: PoolMember): void {
    if (member.status === 'alive' && member.tags[releaseTag]) this.#enqueue(member.name, attemptsMax)
  }

  stop(): void {
    this.#isStopped = true
    this.#cancelPause?.()
  }

  #enqueue(node: string, attempts: number): void {
    if (this.#isStopped || attempts <= (this.#waiting.get(node) ?? 0)) return
    this.#waiting.set(node, attempts)
    if (!this.#cancelPause) this.#send()
  }

  #send(): void {
    const { pool, clock, log } = this.#parts
    const asked = this.#takeSome()
    this.#cancelPause = asked.size > 0 ? clock.after(everyMs, () => this.#send()) : undefined
    if (asked.size === 0) return
    pool
      .query({ name, payload, nodes: [...asked.keys()] }, { onAnswer: ({ from }) => asked.delete(from) })
      .then(
        () => asked.forEach((attempts, node) => this.#enqueue(node, attempts - 1)),
        (error: unknown) =>
          log.warn('could not ask agents to compare their node with the catalog', { error }),
      )
  }

  #takeSome(): Map<string, number> {
    const taken = new Map<string, number>()
    let bytes = 0
    for (const [node, attempts] of this.#waiting) {
      bytes += Buffer.byteLength(node) + 3
      if (bytes > namesBytesMax && taken.size > 0) break
      taken.set(node, attempts)
      this.#waiting.delete(node)
    }
    return taken
  }
}
