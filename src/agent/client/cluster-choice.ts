import type { ServerMember } from '../membership/tags.ts'

/** After a mistake, a pool can have the servers of two clusters. A client agent stays with the one that it uses. */
export class ClusterChoice {
  #id: string | undefined

  get id(): string | undefined {
    return this.#id
  }

  /** The servers to ask. One without a cluster has no data, and forwards or refuses. */
  among(alive: readonly ServerMember[]): readonly ServerMember[] {
    if (alive.every(({ cluster, yields }) => cluster === this.#id && !yields)) return alive
    const open = alive.filter(({ yields }) => !yields)
    const founded = open.filter(({ cluster }) => cluster !== '')
    const clusters = Map.groupBy(founded, ({ cluster }) => cluster)
    if (this.#id === undefined || !clusters.has(this.#id))
      this.#id = [...clusters].toSorted(([, a], [, b]) => b.length - a.length)[0]?.[0] ?? this.#id
    // The refusal of a server that yields says what to do.
    return open.length === 0 ? alive : open.filter(({ cluster }) => cluster === '' || cluster === this.#id)
  }
}
