/**
 * The lists of services and checks, in agreement with `discovered`. Pure.
 *
 * Traefik reads a service again only when these lists change. While they showed the hidden local instances of a shared
 * name, the end of the share changed neither of them, and Traefik went on calling the peer.
 */
import { compareKeys } from '../base/order.ts'
import { overallCheck } from './overall-check.ts'
import type {
  Answer,
  CatalogLists,
  DiscoveredLists,
  Followed,
  FollowedServices,
  NodeWithServices,
  PeeringStatus,
  Query,
  ServiceChange,
  Topic,
} from './reader.ts'
import type { CheckStatus, ListedCheck, ServiceInstance } from './records.ts'
import type { SharedQueries } from './shared-names.ts'

type Instances = readonly ServiceInstance[]
type Checks = readonly ListedCheck[]
type Tags = ReadonlyMap<string, readonly string[]>
type Places = readonly NodeWithServices[]

/** Removes the rows of shared names from a local list, and adds those of `imports`. */
type Merge<T> = (local: T, imports: Instances, isLocal: (service: string) => boolean) => T

interface LocalLists extends CatalogLists {
  serviceChanges(): Followed<ServiceChange>
}

export class SharedLists implements DiscoveredLists {
  readonly #local: LocalLists
  readonly #shared: SharedQueries
  /** By the local list, so that each is merged once for each index. */
  readonly #merged = new WeakMap<object, Answer<unknown>>()

  constructor(local: LocalLists, shared: SharedQueries) {
    this.#local = local
    this.#shared = shared
  }

  services(): Query<Tags> {
    return this.#merging(this.#local.services(), mergeTags)
  }

  tagsOrNodesChanged(): Query<undefined> {
    const rules = { sources: () => this.#shared.listed(), valueOf: () => undefined }
    return new ListWithShares(this.#local.tagsOrNodesChanged(), this.#shared, rules)
  }

  nodesWithServices(): Query<Places> {
    return this.#merging(this.#local.nodesWithServices(), mergePlaces)
  }

  checksInState(status: CheckStatus | 'any'): Query<Checks> {
    const isWanted = (check: ListedCheck): boolean => status === 'any' || check.status === status
    return this.#merging<Checks>(this.#local.checksInState(status), (local, imports, isLocal) => [
      ...local.filter(({ serviceName }) => isLocal(serviceName)),
      ...imports.flatMap(checksOf).filter(isWanted),
    ])
  }

  serviceChecks(service: string): Query<Checks> {
    const shared = this.#shared
    const local = this.#local.serviceChecks(service)
    const sources = (): readonly Query<Instances>[] => shared.listed(service)
    return new ListWithShares<Checks>(local, shared, {
      sources,
      valueOf: ({ value }) => (shared.of(service) ? arrivedIn(sources()).flatMap(checksOf) : value),
      peering() {
        const status = shared.of(service)?.peering?.()
        // The checks of a name that is not listed are empty, whatever the peer sends.
        return status && { ...status, isAwaited: status.isAwaited && sources().length > 0 }
      },
    })
  }

  imports(): Instances {
    return arrivedIn(this.#shared.listed())
  }

  /** The catalog's history covers neither shares nor imports. So a reader starts again if those have changed its list. */
  serviceChanges(): FollowedServices {
    const shared = this.#shared
    const list = this.services()
    const local = this.#local.serviceChanges()
    const importedTags = (): string => JSON.stringify([...tagsOf(this.imports())])
    let sentTags: string | undefined
    return {
      get topics() {
        return list.topics
      },
      present() {
        sentTags = importedTags()
        return list.run().value
      },
      after(position) {
        if (position < shared.changedAt) return undefined
        const hasNewImports = shared.listed().some((query) => query.run().index > position)
        if (hasNewImports && importedTags() !== sentTags) return undefined
        return local.after(position)?.filter(({ service }) => !shared.of(service))
      },
    }
  }

  #merging<T extends object>(local: Query<T>, merge: Merge<T>): Query<T> {
    const shared = this.#shared
    const valueOf = ({ index, value }: Answer<T>): T => {
      if (shared.isEmpty) return value
      const known = this.#merged.get(value)
      if (known?.index === index) return known.value as T
      const merged = merge(value, this.imports(), (service) => !shared.of(service))
      this.#merged.set(value, { index, value: merged })
      return merged
    }
    return new ListWithShares(local, shared, { sources: () => shared.listed(), valueOf })
  }
}

interface ListRules<T> {
  /** The listed names that the list shows. */
  sources(): readonly Query<Instances>[]
  /** Takes the local list, with the index of the whole answer. */
  valueOf(local: Answer<T>): T
  peering?(): PeeringStatus | undefined
}

/** Its index covers the records of the shares, which outlast a share. So it also rises when a name becomes local again. */
class ListWithShares<T> implements Query<T> {
  readonly key: string
  readonly #local: Query<T>
  readonly #shared: SharedQueries
  readonly #rules: ListRules<T>

  constructor(local: Query<T>, shared: SharedQueries, rules: ListRules<T>) {
    this.key = `discovered ${local.key}`
    this.#local = local
    this.#shared = shared
    this.#rules = rules
  }

  get topics(): readonly Topic[] {
    const imported = this.#rules.sources().flatMap(({ topics }) => topics)
    return [...new Set([...this.#local.topics, ...this.#shared.recordTopics, ...imported])]
  }

  run(): Answer<T> {
    const { index: localIndex, value } = this.#local.run()
    const imported = this.#rules.sources().map((query) => query.run().index)
    const index = imported.reduce((a, b) => Math.max(a, b), Math.max(localIndex, this.#shared.recordIndex))
    return { index, value: this.#rules.valueOf({ index, value }) }
  }

  isReady(): boolean {
    return this.#local.isReady?.() === true
  }

  prepare(): Iterable<unknown> | undefined {
    const all = [this.#local, ...this.#rules.sources()].map((query) => query.prepare?.())
    const steps = all.filter((each) => each !== undefined)
    return steps.length > 0 ? steps.values().flatMap((each) => each) : undefined
  }

  peering(): PeeringStatus | undefined {
    return this.#rules.peering?.()
  }
}

/** A read of an awaited name fails, and some programs then give up all of their routes. So no list has it yet. */
const arrivedIn = (sources: readonly Query<Instances>[]): Instances =>
  sources.flatMap((query) => (query.peering?.()?.isAwaited ? [] : query.run().value))

const checksByInstance = new WeakMap<ServiceInstance, Checks>()

/**
 * An instance without checks gets a passing one. Otherwise a share of such instances could end without changing any
 * list, if local ones with the same tags take over. The objects stay the same, because the feeds of caches compare
 * rows by their identity.
 */
export function checksOf(instance: ServiceInstance): Checks {
  const known = checksByInstance.get(instance)
  if (known) return known
  const { service, checks, peer } = instance
  const own = checks.length > 0 ? checks : [overallCheck(service, 'passing')]
  const listed = own.map((check) => ({ ...check, ...(peer && { peer }) }))
  checksByInstance.set(instance, listed)
  return listed
}

function tagsOf(instances: Instances): Tags {
  const groups = Map.groupBy(instances, ({ service }) => service.name)
  const tagsIn = (group: Instances): readonly string[] =>
    [...new Set(group.flatMap(({ service }) => service.tags))].toSorted()
  return new Map(Array.from(groups, ([name, group]) => [name, tagsIn(group)]))
}

const mergeTags: Merge<Tags> = (local, imports, isLocal) =>
  new Map([...[...local].filter(([name]) => isLocal(name)), ...tagsOf(imports)].toSorted(compareKeys))

const mergePlaces: Merge<Places> = (local, imports, isLocal) => [
  ...local.map((place) => {
    const services = place.services.filter(({ name }) => isLocal(name))
    return services.length === place.services.length ? place : { ...place, services }
  }),
  ...imports.map(({ node, service, peer }) => ({ node, services: [service], ...(peer && { peer }) })),
]
