import type { ServerMember } from '../membership/tags.ts'

/** After a misconfiguration, a gossip pool can contain the servers of two clusters. A client agent stays with its current cluster. */
export class ClusterChoice {
  #id: string | undefined

  get id(): string | undefined {
    return this.#id
  }

  /** Returns the servers to send requests to. A server without a cluster has no data, so it forwards or rejects them. */
  among(alive: readonly ServerMember[]): readonly ServerMember[] {
    if (alive.every(({ cluster, yields }) => cluster === this.#id && !yields)) return alive
    const open = alive.filter(({ yields }) => !yields)
    const founded = open.filter(({ cluster }) => cluster !== '')
    const clusters = Map.groupBy(founded, ({ cluster }) => cluster)
    if (this.#id === undefined || !clusters.has(this.#id))
      this.#id = [...clusters].toSorted(([, a], [, b]) => b.length - a.length)[0]?.[0] ?? this.#id
    // If all servers yield to an older cluster, use them anyway: their error explains what to do.
    return open.length === 0 ? alive : open.filter(({ cluster }) => cluster === '' || cluster === this.#id)
  }
}
