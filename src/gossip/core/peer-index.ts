/** The members that may decide about a short join. Searching all of them for each join would grow with the square of the pool. */
import type { ShortJoinRules } from '../ports.ts'
import type { Peer } from './roster.ts'

/** The key of all servers, which no ID equals. */
const servers = Symbol('servers')

export class PeerIndex {
  readonly #rules: ShortJoinRules
  readonly #byKey = new Map<string | symbol | undefined, Set<Peer>>()

  constructor(rules: ShortJoinRules) {
    this.#rules = rules
  }

  /** Delete a member before its tags change, and add it again afterwards. */
  add(peer: Peer): void {
    const key = this.#keyOf(peer)
    this.#byKey.getOrInsertComputed(key, () => new Set()).add(peer)
  }

  delete(peer: Peer): void {
    const key = this.#keyOf(peer)
    const peers = this.#byKey.get(key)
    peers?.delete(peer)
    if (peers?.size === 0) this.#byKey.delete(key)
  }

  /** All servers, and the members with one of these IDs. */
  find(ids: Iterable<string | undefined>): readonly Peer[] {
    return [servers, ...ids].flatMap((key) => [...(this.#byKey.get(key) ?? [])])
  }

  #keyOf({ tags }: Peer): string | symbol | undefined {
    return this.#rules.isServer(tags) ? servers : this.#rules.idOf(tags)
  }
}
