/** Infers which service a reader belongs to from its location. Pure. */
import type { Steps } from '../../../base/steps.ts'
import type { Placed } from './services.ts'

export interface Reader {
  /** The node of the agent that the reader queried. */
  readonly node: string
  readonly address: string
}

export interface Attribution {
  /** Keyed by case-folded service name. */
  readonly callers: ReadonlyMap<string, 'address' | 'host'>
  /** The nodes (or addresses, if no node is known) whose reads cannot be attributed to any of the callers. */
  readonly hosts: readonly string[]
  /** The services on those hosts that may be the reader. */
  readonly candidates: readonly string[]
}

const isLocal = (address: string): boolean => address === '' || address === '::1' || address === '127.0.0.1'

export class InstanceLocations {
  readonly #servicesOn = new Map<string, Set<string>>()
  readonly #nodesOf = new Map<string, Set<string>>()
  readonly #servicesAt = new Map<string, Set<string>>()
  readonly #nodesAt = new Map<string, Set<string>>()

  add({ service, node, nodeAddress, ownAddress }: Placed): void {
    this.#servicesOn.getOrInsertComputed(node, () => new Set()).add(service)
    this.#nodesOf.getOrInsertComputed(service, () => new Set()).add(node)
    this.#nodesAt.getOrInsertComputed(nodeAddress, () => new Set()).add(node)
    // Container networks use the same addresses on every host.
    if (!isLocal(ownAddress))
      for (const key of [ownAddress, `${node} ${ownAddress}`])
        this.#servicesAt.getOrInsertComputed(key, () => new Set()).add(service)
  }

  /**
   * All instances of a service behave alike, so it is a candidate only if most of its nodes read. It counts as a caller if it is
   * the only candidate on some node. `known` are the callers for which there is better evidence.
   */
  *attribute(readers: readonly Reader[], known: ReadonlySet<string>): Steps<Attribution> {
    const callers = new Map<string, 'address' | 'host'>()
    const reading = new Set<string>()
    for (const reader of readers) {
      const owner = this.#ownerOf(reader)
      if (owner === undefined) reading.add(this.#hostOf(reader))
      else if (!known.has(owner)) callers.set(owner, 'address')
      yield
    }
    const nodesReading = new Map<string, number>()
    for (const host of reading) {
      for (const service of this.#servicesOn.get(host) ?? [])
        nodesReading.set(service, (nodesReading.get(service) ?? 0) + 1)
      yield
    }
    const candidatesOn = (host: string): readonly string[] => {
      const all = [...(this.#servicesOn.get(host) ?? [])]
      const mostlyReads = (service: string): boolean =>
        2 * (nodesReading.get(service) ?? 0) > (this.#nodesOf.get(service)?.size ?? 0)
      return all.length === 1 ? all : all.filter((service) => known.has(service) || mostlyReads(service))
    }
    for (const host of reading) {
      const only = onlyOf(candidatesOn(host))
      if (only !== undefined && !known.has(only) && !callers.has(only)) callers.set(only, 'host')
      yield
    }
    const hosts: string[] = []
    const candidates = new Set<string>()
    for (const host of reading) {
      const there = candidatesOn(host)
      yield
      if (there.some((service) => known.has(service) || callers.has(service))) continue
      hosts.push(host)
      for (const service of there) candidates.add(service)
    }
    return { callers, hosts: hosts.filter(Boolean).toSorted(), candidates: [...candidates].toSorted() }
  }

  #ownerOf({ node, address }: Reader): string | undefined {
    return onlyOf(this.#servicesAt.get(`${node} ${address}`) ?? this.#servicesAt.get(address))
  }

  /** An application may query the agent on another host. */
  #hostOf({ node, address }: Reader): string {
    const nodes = this.#nodesAt.get(address)
    return isLocal(address) || nodes?.has(node) ? node : (onlyOf(nodes) ?? address)
  }
}

function onlyOf(values: Iterable<string> = []): string | undefined {
  const [first, second] = values
  return second === undefined ? first : undefined
}
