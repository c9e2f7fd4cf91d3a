import { compareText } from '../../base/order.ts'
import type { InstanceMark } from '../changes.ts'
import type { Instance } from './host.ts'
import { CachedList, type ListSource, type Progress } from './cached-list.ts'
import { endOfPrefix, OrderedMap } from '../tables/ordered-map.ts'
import type { CheckRecord, ServiceInstance, ServiceRecord } from '../records.ts'
import { TagCounts } from './tag-counts.ts'
import { foldCase } from '../topics.ts'

/** Shorter lists are rebuilt after each change, which takes less than a millisecond. */
const longMin = 1_000

interface LongLists {
  readonly instances: CachedList<ServiceInstance>
  readonly checks: CachedList<CheckRecord>
}

/** All instances of a service. Names that differ only in case belong to the same service. */
export class ServiceGroup {
  /** In lower case. */
  readonly #name: string
  readonly #progress: Progress
  /** Sorted by node, then by ID. */
  readonly #instances = new OrderedMap<Instance>()
  /** Kept up to date for long lists only. */
  #tags: TagCounts | undefined
  #long: LongLists | undefined

  constructor(name: string, progress: Progress) {
    this.#name = name
    this.#progress = progress
  }

  get size(): number {
    return this.#instances.size
  }

  /** Undefined if the service has few instances. */
  get long(): LongLists | undefined {
    return this.#long
  }

  /** Also called when the name or the tags of an instance changed. `old` is its former record in this group. Tags include overlays. */
  set(instance: Instance, old?: ServiceRecord): void {
    const { overlaid: service } = instance
    if (old) this.#tags?.remove(old)
    this.#tags?.add(service)
    this.#instances.set(slotOf(service), instance)
    this.#settle()
  }

  delete(service: ServiceRecord): void {
    if (this.#instances.delete(slotOf(service))) this.#tags?.remove(service)
    this.#settle()
  }

  /** Another instance, next to where this one is or will be. */
  neighbourOf(instance: Pick<ServiceRecord, 'node' | 'id'>): Instance | undefined {
    const slot = slotOf(instance)
    return (this.#instances.nextLowerPair(slot) ?? this.#instances.nextHigherPair(slot))?.[1]
  }

  #settle(): void {
    if (this.size < longMin) {
      this.#tags = undefined
      this.#long = undefined
      return
    }
    this.#tags ??= this.#countTags()
    this.#long ??= {
      instances: new CachedList(this.#instanceSource(), this.#progress),
      checks: new CachedList(this.#checkSource(), this.#progress),
    }
  }

  /** The instances as readers see them. */
  instances(): readonly ServiceInstance[] {
    return this.#long?.instances.rows() ?? this.#instances.valuesArray().map((instance) => instance.shown)
  }

  /** The checks of the instances, without those of their nodes. Sorted by node, then by ID. */
  checks(): readonly CheckRecord[] {
    return this.#long?.checks.rows() ?? [...checksByNode(this.#instances.valuesArray())].flat()
  }

  #instanceSource(): ListSource<ServiceInstance> {
    const instances = this.#instances
    return {
      *all() {
        for (const instance of instances.clone().values()) yield [instance.shown]
      },
      rowsIn(slot) {
        const instance = instances.get(slot)
        return instance ? [instance.shown] : []
      },
      slotOf: ({ service }) => slotOf(service),
      changedBy: (mark) => (this.#isOwn(mark) ? slotOf(mark) : undefined),
    }
  }

  /** All checks on a node share a slot, because they are not in the order of their instances. */
  #checkSource(): ListSource<CheckRecord> {
    const instances = this.#instances
    return {
      all: () => checksByNode(instances.clone().values()),
      rowsIn: (slot) => checksOf(instances.getRange(slot, endOfPrefix(slot)).map(([, instance]) => instance)),
      slotOf: nodeSlotOf,
      changedBy: (mark) => (this.#isOwn(mark) ? nodeSlotOf(mark) : undefined),
    }
  }

  #isOwn({ service }: InstanceMark): boolean {
    return foldCase(service) === this.#name
  }

  /** Usually contains a single name. The tags are sorted. */
  tagsByName(): ReadonlyMap<string, readonly string[]> {
    return (this.#tags ??= this.#countTags()).sorted()
  }

  #countTags(): TagCounts {
    return new TagCounts(this.#instances.valuesArray().map(({ overlaid }) => overlaid))
  }
}

function nodeSlotOf({ node }: Pick<ServiceRecord, 'node'>): string {
  return `${foldCase(node)}\0`
}

export function slotOf(instance: Pick<ServiceRecord, 'node' | 'id'>): string {
  return nodeSlotOf(instance) + instance.id
}

function* checksByNode(instances: Iterable<Instance>): Generator<readonly CheckRecord[]> {
  let onNode: Instance[] = []
  for (const instance of instances) {
    if (onNode[0] && onNode[0].host !== instance.host) {
      yield checksOf(onNode)
      onNode = []
    }
    onNode.push(instance)
  }
  yield checksOf(onNode)
}

/** For instances on the same node. */
function checksOf(instances: readonly Instance[]): readonly CheckRecord[] {
  const checks = instances.flatMap(({ host, service }) => host.shownChecksOf(service.id))
  return instances.length > 1 ? checks.toSorted((a, b) => compareText(a.id, b.id)) : checks
}
