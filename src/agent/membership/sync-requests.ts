/**
 * Lets the leader ask individual agents to sync their node with the catalog. A request goes straight to the agent's gossip address. It costs
 * nothing when idle, and needs neither a token nor a connection to the leader.
 */
import { hash } from 'node:crypto'
import type { Clock } from '../../base/clock.ts'
import { invariant } from '../../base/invariant.ts'
import type { Logger } from '../../base/logger.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import type { GossipPool } from '../../gossip/index.ts'

/** Proconsul-only tag: the hash of a secret with which this process can sync without a token. Agents that have it send an inventory. */
export const processTag = 'process'
export const processTagOf = (secret: string): string => hash('sha256', secret, 'base64url').slice(0, 16)

const syncQuery = 'proconsul:sync'
/** A leader of 0.6.0 keeps a returning node failed until this is answered. An empty answer confirms everything. */
export const confirmationQuery = 'proconsul:confirm'
const payload = Buffer.alloc(0)

/** Together these limit the burst of reads after a mass return, to 2,000 agents a second. */
const [batchMax, batchEveryMs] = [100, 50]
/** Packets get lost, and an agent that has just joined may still be loading its registrations. */
const attemptsMax = 5
/** One of them uses TCP, because gossip keeps a member alive whose UDP is blocked. */
const tcpAttempt = 3

export function onSyncRequest(pool: Pick<GossipPool, 'onQuery'>, run: () => void): Stop {
  const answer = (): Buffer => {
    run()
    return payload
  }
  return stopAll([pool.onQuery(syncQuery, answer), pool.onQuery(confirmationQuery, () => payload)])
}

interface Query {
  readonly name: string
  /** How long an answer may take, and the minimum interval between two requests to one agent. */
  readonly timeoutMs: number
  readonly onAnswer?: (node: string, payload: Buffer) => void
}

export interface RequestParts {
  readonly pool: Pick<GossipPool, 'query' | 'member'>
  readonly clock: Clock
  readonly log: Logger
}

export class SyncRequests {
  readonly #parts: RequestParts
  readonly #query: Query
  /** The remaining attempts by member name, until an answer arrives. */
  readonly #waiting = new Map<string, { attemptsLeft: number }>()
  /** When each member may be asked again. Oldest first. */
  readonly #pausedUntilMs = new Map<string, number>()
  #cancelBatch: Stop | undefined
  #isStopped = false

  constructor(parts: RequestParts, query: Query = { name: syncQuery, timeoutMs: 1_000 }) {
    this.#parts = parts
    this.#query = query
  }

  add(node: string): void {
    if (this.#isStopped) return
    this.#waiting.set(node, { attemptsLeft: attemptsMax })
    if (!this.#cancelBatch) this.#send()
  }

  stop(): void {
    this.#isStopped = true
    this.#cancelBatch?.()
  }

  #send(): void {
    const { clock } = this.#parts
    invariant(!this.#isStopped, 'a former leader sends no queries to agents')
    this.#cancelBatch = this.#waiting.size > 0 ? clock.after(batchEveryMs, () => this.#send()) : undefined
    const due = Map.groupBy(
      this.#takeDue(clock.nowMs()),
      ([, { attemptsLeft }]) => attemptsMax - attemptsLeft,
    )
    for (const [attempt, batch] of due) this.#ask(new Map(batch), attempt)
  }

  #ask(batch: ReadonlyMap<string, object>, attempt: number): void {
    const { pool, log } = this.#parts
    const { name, timeoutMs } = this.#query
    const directTo = [...batch.keys()].flatMap((node) => pool.member(node) ?? [])
    if (directTo.length === 0) return
    const onAnswer = ({
      from,
      payload: answer,
    }: {
      readonly from: string
      readonly payload: Buffer
    }): void => {
      // A request that was added since needs another sync.
      if (this.#waiting.has(from) && this.#waiting.get(from) !== batch.get(from)) return
      this.#waiting.delete(from)
      this.#query.onAnswer?.(from, answer)
    }
    const [overTcp, lTimeOffset] = [attempt === tcpAttempt, attempt - 1]
    pool
      .query({ name, payload, directTo, overTcp, lTimeOffset, timeoutMs }, { onAnswer })
      .catch((error: unknown) => log.warn('could not ask agents to sync their nodes', { error }))
  }

  #takeDue(nowMs: number): readonly (readonly [string, { readonly attemptsLeft: number }])[] {
    for (const [node, untilMs] of this.#pausedUntilMs) {
      if (untilMs > nowMs) break
      this.#pausedUntilMs.delete(node)
    }
    const due = this.#waiting
      .entries()
      .filter(([node]) => !this.#pausedUntilMs.has(node))
      .take(batchMax)
      .toArray()
    for (const [node, request] of due) {
      this.#pausedUntilMs.set(node, nowMs + this.#query.timeoutMs)
      // Further attempts queue behind the first attempts of others.
      this.#waiting.delete(node)
      if (--request.attemptsLeft > 0) this.#waiting.set(node, request)
    }
    return due
  }
}
