/** The agent's copy of the roots. It follows the servers from the first request on, and answers without them. */
import { Listeners } from '../../../../base/listeners.ts'
import { createFollow, decodeJson, type FollowParts } from '../../../../follow/follow.ts'
import { Replica, type ReplicaQuery } from '../../../../follow/replica.ts'
import { indexIn, type ApiReply } from '../../../../ports/request.ts'
import { roots, type Roots } from '../records.ts'
import { agentRootsPath } from '../routes.ts'

export interface RootsCopy {
  readonly index: number
  readonly roots: Roots
  readonly reply: ApiReply
}

const query: ReplicaQuery<RootsCopy> = {
  subject: 'the roots of the service mesh',
  target: `${agentRootsPath}?stale`,
  decode(reply, _, last) {
    const index = indexIn(reply) || 1
    if (index === last?.index && reply.body.equals(last.reply.body)) return last
    return { index, roots: roots.fromJson(decodeJson(reply)), reply }
  },
}

export class KnownRoots {
  readonly changes = new Listeners()
  /** Roots are public, so they also stay in use while the agent's token is refused. */
  copy: RootsCopy | undefined
  readonly #replica: Replica<RootsCopy>
  #fetching: Promise<ApiReply> | undefined

  constructor(parts: FollowParts) {
    this.#replica = new Replica(createFollow(parts), query, () => this.#update())
  }

  /** Asks the servers now. Resolves with their reply, which may be an error. */
  fetch(): Promise<ApiReply> {
    return (this.#fetching ??= this.#replica.refresh().finally(() => (this.#fetching = undefined)))
  }

  stop(): void {
    this.#replica.stop()
  }

  #update(): void {
    const { outcome } = this.#replica
    if (outcome.is !== 'known' || outcome.value === this.copy) return
    if (!this.copy) this.#replica.start()
    this.copy = outcome.value
    this.changes.notify()
  }
}
