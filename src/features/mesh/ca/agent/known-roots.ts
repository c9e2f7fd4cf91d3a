/** The agent's cache of the CA roots. It watches the servers after the first request, and keeps working without them. */
import { urlOf } from '../../../../../sdk/src/transport/request.ts'
import type { Clock } from '../../../../base/clock.ts'
import { Listeners } from '../../../../base/listeners.ts'
import type { Stop } from '../../../../base/stop.ts'
import { encodeJson } from '../../../../consul-json/encode.ts'
import { createFollow, decodeJson, type FollowParts } from '../../../../follow/follow.ts'
import { Replica, type ReplicaQuery } from '../../../../follow/replica.ts'
import { indexIn, type ApiReply } from '../../../../ports/request.ts'
import { roots, type Roots } from '../records.ts'
import { currentRoots, untilRemovalMs } from '../validity.ts'

export interface RootsCopy {
  readonly index: number
  readonly roots: Roots
  readonly reply: ApiReply
}

const query: ReplicaQuery<RootsCopy> = {
  subject: "the service mesh's root certificates",
  target: urlOf('GET /v1/agent/connect/ca/roots', { query: { stale: true } }),
  decode(reply, _, last) {
    const index = indexIn(reply) || 1
    if (index === last?.index && reply.body.equals(last.reply.body)) return last
    return { index, roots: roots.fromJson(decodeJson(reply)), reply }
  },
}

/** Timers do not run while a machine sleeps, and the wall clock may jump. */
const recheckMs = 60_000

/** Each expired root raises the index, as on servers, so blocking queries notice the expiry even without a server. */
function withCurrentRoots(given: RootsCopy, nowMs: number): RootsCopy {
  const all = given.roots.roots
  const current = { ...given.roots, roots: currentRoots(all, nowMs) }
  if (all.every((root, at) => root === current.roots[at])) return given
  const index = given.index + all.length - current.roots.length
  const headers = { ...given.reply.headers, 'X-Consul-Index': String(index) }
  return { index, roots: current, reply: { status: 200, headers, body: encodeJson(roots.toJson(current)) } }
}

type Parts = FollowParts & { readonly clock: Clock; readonly wallNowMs: () => number }

export class KnownRoots {
  readonly changes = new Listeners()
  /** Roots are public, so they stay in use even while the agent's token is rejected. */
  copy: RootsCopy | undefined
  readonly #parts: Parts
  readonly #replica: Replica<RootsCopy>
  /** The roots as the servers sent them. */
  #given: RootsCopy | undefined
  #fetching: Promise<ApiReply> | undefined
  #cancelTimer: Stop | undefined

  constructor(parts: Parts) {
    this.#parts = parts
    this.#replica = new Replica(createFollow(parts), query, () => this.#update())
  }

  /** Queries the servers now. Resolves with their response, which may be an error. */
  fetch(): Promise<ApiReply> {
    return (this.#fetching ??= this.#replica.refresh().finally(() => (this.#fetching = undefined)))
  }

  stop(): void {
    this.#replica.stop()
    this.#cancelTimer?.()
  }

  #update(): void {
    const { outcome } = this.#replica
    if (outcome.is !== 'known' || outcome.value === this.#given) return
    if (!this.#given) this.#replica.start()
    this.#given = outcome.value
    this.#publish(outcome.value)
  }

  #publish(given: RootsCopy): void {
    const { clock, wallNowMs } = this.#parts
    const [before, nowMs] = [this.copy, wallNowMs()]
    const next = (this.copy = withCurrentRoots(given, nowMs))
    this.#cancelTimer?.()
    if (given.roots.roots.length > 1) {
      const delayMs = Math.min(untilRemovalMs(given.roots.roots, nowMs), recheckMs)
      this.#cancelTimer = clock.after(delayMs, () => this.#publish(given))
    }
    if (next.index !== before?.index || !next.reply.body.equals(before.reply.body)) this.changes.notify()
  }
}
