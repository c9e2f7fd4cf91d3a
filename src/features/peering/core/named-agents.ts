/**
 * Remembers which services have an address that names a node, and whether that node was an agent. Pure.
 *
 * An instance may name a host that joins a minute later. The peer then sends nothing new, so the importer itself must
 * notice that the address is now to be stored as it is.
 */
export class NamedAgents {
  readonly #isAgent: (node: string) => boolean
  readonly #byService = new Map<string, Map<string, boolean>>()

  constructor(isAgent: (node: string) => boolean) {
    this.#isAgent = isAgent
  }

  get isEmpty(): boolean {
    return this.#byService.size === 0
  }

  has(service: string): boolean {
    return this.#byService.has(service)
  }

  /** Call it before all instances of the service are read again. */
  forget(service: string): void {
    this.#byService.delete(service)
  }

  isAgent(service: string, node: string): boolean {
    const nodes = this.#byService.getOrInsertComputed(service, () => new Map())
    return nodes.getOrInsertComputed(node, () => this.#isAgent(node))
  }

  /** The services with a node that has become an agent, or is none anymore. */
  outdated(): readonly string[] {
    const hasChanged = ([node, wasAgent]: readonly [string, boolean]): boolean =>
      this.#isAgent(node) !== wasAgent
    return [...this.#byService].flatMap(([service, nodes]) =>
      nodes.entries().some(hasChanged) ? service : [],
    )
  }
}
