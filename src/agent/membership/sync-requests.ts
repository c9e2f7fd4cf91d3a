/**
 * Lets the leader ask individual agents to sync their node with the catalog. A request goes straight to the agent's gossip address. It costs
 * nothing when idle, and needs neither a token nor a connection to the leader.
 */
import { hash } from 'node:crypto'
import type { Clock } from '../../base/clock.ts'
import { invariant } from '../../base/invariant.ts'
import type { Logger } from '../../base/logger.ts'
import type { Stop } from '../../base/stop.ts'
import type { GossipPool } from '../../gossip/index.ts'
import type { RequestQueue, SyncRequestPacer } from './sync-request-pacer.ts'

/** Proconsul-only tag: the hash of a secret with which this process can sync without a token. Agents that have it send an inventory. */
export const processTag = 'process'
export const processTagOf = (secret: string): string => hash('sha256', secret, 'base64url').slice(0, 16)

const syncQuery = 'proconsul:sync'
const payload = Buffer.alloc(0)

/** How long an answer may take, and the minimum interval between two requests to one agent. */
const timeoutMs = 1_000
/** Packets get lost, and an agent that has just joined may still be loading its registrations. */
const attemptsMax = 5
/** One of them uses TCP, because gossip keeps a member alive whose UDP is blocked. */
const tcpAttempt = 3

/** `run` gets the namespace that the request is about, or undefined for `default`. */
export function onSyncRequest(
  pool: Pick<GossipPool, 'onQuery'>,
  run: (namespace: string | undefined) => void,
): Stop {
  return pool.onQuery(syncQuery, (query) => {
    run(query.payload.toString() || undefined)
    return payload
  })
}

interface RequestParts {
  readonly pool: Pick<GossipPool, 'query' | 'member'>
  readonly pacer: SyncRequestPacer
  readonly clock: Clock
  readonly log: Logger
}

interface Request {
  attemptsLeft: number
}

export class SyncRequests implements RequestQueue {
  readonly #parts: RequestParts
  /** The remaining attempts by member name, until an answer arrives. */
  readonly #waiting = new Map<string, Request>()
  /** When each member may be asked again. Oldest first. */
  readonly #pausedUntilMs = new Map<string, number>()
  #isStopped = false

  constructor(parts: RequestParts) {
    this.#parts = parts
  }

  add(node: string): void {
    if (this.#isStopped) return
    this.#waiting.set(node, { attemptsLeft: attemptsMax })
    this.#parts.pacer.add(this)
  }

  stop(): void {
    this.#isStopped = true
    this.#parts.pacer.remove(this)
  }

  get isEmpty(): boolean {
    return this.#waiting.size === 0
  }

  due(): Iterator<string> {
    const nowMs = this.#parts.clock.nowMs()
    for (const [node, untilMs] of this.#pausedUntilMs) {
      if (untilMs > nowMs) break
      this.#pausedUntilMs.delete(node)
    }
    return this.#waiting.keys().filter((node) => !this.#pausedUntilMs.has(node))
  }

  ask(nodes: readonly string[]): void {
    invariant(!this.#isStopped, 'a former leader sends no queries to agents')
    const batches = Map.groupBy(
      nodes.map((node) => [node, this.#takeAttempt(node)] as const),
      ([, { attemptsLeft }]) => attemptsLeft === attemptsMax - tcpAttempt,
    )
    for (const [overTcp, batch] of batches) this.#query(new Map(batch), overTcp)
  }

  #query(batch: ReadonlyMap<string, object>, overTcp: boolean): void {
    const { pool, log } = this.#parts
    const directTo = [...batch.keys()].flatMap((node) => pool.member(node) ?? [])
    if (directTo.length === 0) return
    const onAnswer = ({ from }: { readonly from: string }): void => {
      // A request that was added since needs another sync.
      if (this.#waiting.get(from) === batch.get(from)) this.#waiting.delete(from)
    }
    pool
      .query({ name: syncQuery, payload, directTo, overTcp, timeoutMs }, { onAnswer })
      .catch((error: unknown) => log.warn('could not ask agents to sync their nodes', { error }))
  }

  #takeAttempt(node: string): Request {
    const request = this.#waiting.get(node) as Request
    this.#pausedUntilMs.set(node, this.#parts.clock.nowMs() + timeoutMs)
    // Further attempts queue behind the first attempts of others.
    this.#waiting.delete(node)
    if (--request.attemptsLeft > 0) this.#waiting.set(node, request)
    return request
  }
}
