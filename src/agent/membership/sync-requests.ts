/**
 * Lets the leader send requests to individual agents over gossip, for example to sync their node with the catalog. This costs
 * nothing when idle, and needs neither a token nor a connection to the leader.
 */
import type { Clock } from '../../base/clock.ts'
import { invariant } from '../../base/invariant.ts'
import type { Logger } from '../../base/logger.ts'
import type { Stop } from '../../base/stop.ts'
import type { GossipPool, QueryListener } from '../../gossip/index.ts'

export const syncQuery = 'proconsul:sync'
const payload = Buffer.alloc(0)
/**
 * The minimum interval between queries. Each query passes through all agents, and the limit keeps a burst of changes from causing
 * a burst of reads.
 */
const everyMs = 1_000
/** Leaves room for the rest of a query, which may have 1,024 bytes. */
const namesBytesMax = 600
/** Gossip may lose a query. */
const attemptsMax = 3

export function onSyncRequest(pool: Pick<GossipPool, 'onQuery'>, run: () => void): Stop {
  return pool.onQuery(syncQuery, () => {
    run()
    return payload
  })
}

export interface QueryParts {
  readonly pool: Pick<GossipPool, 'query'>
  readonly clock: Clock
  readonly log: Logger
}

/** The payload is undefined if the agent answered none of the attempts. */
type OnEnd = (node: string, payload: Buffer | undefined) => void

export class AgentQueries {
  readonly #parts: QueryParts
  readonly #name: string
  readonly #onEnd: OnEnd
  /** The remaining attempts by node name, with at most one entry per member. */
  readonly #waiting = new Map<string, number>()
  #cancelPause: Stop | undefined
  #isStopped = false

  constructor(parts: QueryParts, name: string, onEnd: OnEnd = () => {}) {
    this.#parts = parts
    this.#name = name
    this.#onEnd = onEnd
  }

  add(node: string): void {
    this.#enqueue(node, attemptsMax)
  }

  delete(node: string): void {
    this.#waiting.delete(node)
  }

  stop(): void {
    this.#isStopped = true
    this.#cancelPause?.()
  }

  #enqueue(node: string, attempts: number): void {
    if (this.#isStopped) return
    if (attempts === 0 && !this.#waiting.has(node)) return this.#onEnd(node, undefined)
    if (attempts <= (this.#waiting.get(node) ?? 0)) return
    this.#waiting.set(node, attempts)
    if (!this.#cancelPause) this.#send()
  }

  #send(): void {
    const { pool, clock, log } = this.#parts
    invariant(!this.#isStopped, 'a former leader sends no queries to agents')
    const asked = this.#takeSome()
    this.#cancelPause = asked.size > 0 ? clock.after(everyMs, () => this.#send()) : undefined
    if (asked.size === 0) return
    const onAnswer: QueryListener['onAnswer'] = (answer) => {
      if (asked.delete(answer.from) && !this.#isStopped) this.#onEnd(answer.from, answer.payload)
    }
    void pool
      .query({ name: this.#name, payload, nodes: [...asked.keys()] }, { onAnswer })
      .catch((error: unknown) =>
        log.warn('could not ask agents to sync their nodes', { query: this.#name, error }),
      )
      .then(() => asked.forEach((attempts, node) => this.#enqueue(node, attempts - 1)))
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
