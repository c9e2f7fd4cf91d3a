/** Elects one writer per sync direction among the agents with the same `kubernetes.node`. */
import { Cancellation } from '../../base/cancellation.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import { withTimeout } from '../../base/timeout.ts'
import type { Cluster } from './cluster.ts'
import { differ, disagreements, holderIn, isSameCluster, type Holder, type SharedSettings } from './holder.ts'
import { lockFolderOf, lockKeyOf, type Direction } from './marks.ts'
import { ensureNode } from './node.ts'
import { jsonIn, RegistryRefusal, type AskRegistry, type Operation } from './registry.ts'
import type { Reports } from './reports.ts'
import { Wakeup } from './wakeup.ts'

/** The period during which this agent holds the lock. */
export interface Term {
  readonly cancellation: Cancellation
  /** A fencing operation that makes a transaction fail unless the lock is still held. */
  readonly fence: Operation
  /** See `Holder`. */
  readonly ownsUnmarked: boolean
  /** Whether the agent's view of the right cluster is complete enough to write. */
  isInformed(): boolean
  /** Checks with the servers that the lock is still held, and ends the term if it is not. */
  confirm(): Promise<boolean>
}

export interface LockParts {
  readonly ask: AskRegistry
  readonly cluster: Cluster
  readonly node: string
  readonly direction: Direction
  readonly settings: SharedSettings
  readonly agent: string
  /** Whether gossip reports the given agent as failed or left. */
  readonly isAway: (agent: string) => boolean
  readonly clock: Clock
  readonly log: Logger
  readonly reports: Reports
  readonly onTerm: (term: Term) => void
}

interface Found extends Holder {
  readonly session: string | undefined
  readonly index: number
}

const lookEveryMs = 1_000
const retryMs = 3_000
const renewEveryMs = 3_000
const checkNodeEveryMs = 60_000
/** How long the holder may be cut off from the API server before another agent takes over. */
const timeoutMs = 5_000
const releaseMs = 2_000

export class Lock {
  readonly #parts: LockParts
  readonly #key: string
  readonly #wakeup: Wakeup
  #held: { readonly session: string; readonly cancellation: Cancellation } | undefined
  #renewedAtMs = 0
  #nodeCheckedAtMs = 0
  #ttl = '10s'

  constructor(parts: LockParts) {
    this.#parts = parts
    this.#key = lockKeyOf(parts.node, parts.direction)
    this.#wakeup = new Wakeup(parts.clock)
  }

  get isHeld(): boolean {
    return this.#held !== undefined
  }

  async run(cancellation: Cancellation): Promise<void> {
    const { cluster, reports } = this.#parts
    let wasCurrent = false
    cluster.changes.add(() => {
      if (cluster.isCurrent && !wasCurrent) this.#wakeup.wake()
      wasCurrent = cluster.isCurrent
    })
    while (!cancellation.cancelled) {
      const step = this.#held ? this.#keep() : this.#take(cancellation)
      const hasWorked = await reports.attempt(this.#key, step)
      await this.#wakeup.sleep(hasWorked || this.#held ? lookEveryMs : retryMs, cancellation)
    }
  }

  /** If the release does not reach the servers, the session expires. */
  async release(reason: string): Promise<void> {
    const held = this.#held
    if (!held) return
    this.#held = undefined
    held.cancellation.cancel()
    this.#parts.log.info('no longer writing for the Kubernetes cluster', { reason })
    await withTimeout(
      this.#parts.clock,
      releaseMs,
      this.#destroy(held.session).catch(() => {}),
    )
  }

  async #keep(): Promise<void> {
    const { ask, cluster, clock } = this.#parts
    if (clock.nowMs() - cluster.failingSinceMs >= timeoutMs)
      return this.release('the API server is unreachable')
    if (!(await this.#confirm()) || clock.nowMs() - this.#renewedAtMs < renewEveryMs) return
    await ask('PUT /v1/session/renew/{id}', { path: { id: String(this.#held?.session) } })
    this.#renewedAtMs = clock.nowMs()
    if (clock.nowMs() - this.#nodeCheckedAtMs >= checkNodeEveryMs) await this.#ensureNode()
  }

  async #confirm(): Promise<boolean> {
    const held = this.#held
    const found = await this.#read()
    if (!held || held !== this.#held) return false
    if (found?.session !== held.session) await this.release('the lock was lost')
    // Reacquiring the lock verifies whether the cluster is still the same.
    else if (differ(found.Cluster, this.#parts.cluster.id))
      await this.release('the Service default/kubernetes was replaced')
    return this.isHeld
  }

  async #take(stopping: Cancellation): Promise<void> {
    const { cluster, node, agent, settings, isAway, clock, log, reports, onTerm } = this.#parts
    if (!cluster.isCurrent) return
    const found = await this.#read()
    const isInUse = found?.session && found.Agent !== agent && !isAway(found.Agent ?? '')
    reports.setProblems(this.#key, isInUse ? disagreements(settings, found) : [])
    if (isInUse && !differ(found.Cluster, cluster.id)) return
    const holder = await this.#successorOf(found ?? {})
    if (isInUse) return
    if (found?.session) {
      // Destroying the session is safe even if the holder is alive, because each of its writes checks the lock.
      await this.#destroy(found.session)
      return this.#wakeup.wake()
    }
    await this.#ensureNode()
    const session = await this.#acquire(found, holder)
    if (!session) return
    if (stopping.cancelled) return this.#destroy(session)
    const cancellation = new Cancellation()
    this.#held = { session, cancellation }
    this.#renewedAtMs = clock.nowMs()
    log.info('writing for the Kubernetes cluster', { node })
    // A watch may have died unnoticed, leaving data that is older than the last holder's writes.
    cluster.refresh()
    onTerm({
      cancellation,
      fence: { KV: { Verb: 'check-session', Key: this.#key, Session: session } },
      ownsUnmarked: holder.OwnsUnmarked === true,
      isInformed: () => !cancellation.cancelled && cluster.isCurrent && !differ(cluster.id, holder.Cluster),
      confirm: async () => (await this.#confirm()) && !cancellation.cancelled,
    })
  }

  /** Throws if the key belongs to another cluster. */
  async #successorOf(former: Holder): Promise<Holder> {
    const { cluster, node, agent, settings } = this.#parts
    const own = { Cluster: cluster.id, KubeSystem: await cluster.readKubeSystemId() }
    if (!isSameCluster(own, former)) {
      throw new Error(
        `it belongs to another Kubernetes cluster. Give each its own kubernetes.node, or, if the other is gone, run: proconsul kv delete -recurse ${lockFolderOf(node)}`,
      )
    }
    return {
      Agent: agent,
      Cluster: own.Cluster ?? former.Cluster,
      KubeSystem: own.KubeSystem ?? former.KubeSystem,
      Settings: settings,
      OwnsUnmarked: former.OwnsUnmarked || undefined,
    }
  }

  async #read(): Promise<Found | undefined> {
    const reply = await this.#parts.ask('GET /v1/kv/{key}', {
      path: { key: this.#key },
      query: { consistent: true },
    })
    const [row] = reply.status === 404 ? [] : jsonIn(reply)
    if (!row) return undefined
    return { ...holderIn(row.Value ?? ''), session: row.Session, index: row.ModifyIndex }
  }

  #ensureNode(): Promise<void> {
    const { ask, node, clock } = this.#parts
    this.#nodeCheckedAtMs = clock.nowMs()
    return ensureNode(ask, node)
  }

  /** Returns the session, or undefined if another agent was faster. */
  async #acquire(found: Found | undefined, holder: Holder): Promise<string | undefined> {
    const Key = this.#key
    const Session = await this.#createSession()
    const Value = Buffer.from(JSON.stringify(holder)).toString('base64')
    const unchanged: Operation['KV'] = found
      ? { Verb: 'check-index', Key, Index: found.index }
      : { Verb: 'check-not-exists', Key }
    try {
      await this.#parts.ask('PUT /v1/txn', {
        body: [{ KV: unchanged }, { KV: { Verb: 'lock', Key, Value, Session } }],
      })
      return Session
    } catch (error) {
      await this.#destroy(Session)
      if ((await this.#read())?.index !== found?.index) return undefined
      throw error
    }
  }

  async #createSession(): Promise<string> {
    const { ask, node, agent } = this.#parts
    const body = {
      Name: `Kubernetes sync on ${agent}`,
      Node: node,
      NodeChecks: [],
      LockDelay: '0s',
      TTL: this.#ttl,
    }
    try {
      return jsonIn(await ask('PUT /v1/session/create', { body })).ID
    } catch (error) {
      // The servers' `session_ttl_min` can only be learned from this error message.
      const shortest =
        error instanceof RegistryRefusal && /must be between \[([^=[]+)=/.exec(error.message)?.[1]
      if (!shortest || shortest === this.#ttl) throw error
      this.#ttl = shortest
      return this.#createSession()
    }
  }

  async #destroy(session: string): Promise<void> {
    await this.#parts.ask('PUT /v1/session/destroy/{id}', { path: { id: session } })
  }
}
