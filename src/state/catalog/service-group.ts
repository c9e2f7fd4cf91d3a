import type { InstanceMark } from '../changes.ts'
import type { History } from '../history.ts'
import type { Instance } from './host.ts'
import { OrderedMap } from '../tables/ordered-map.ts'
import { Preparation } from './preparation.ts'
import type { ServiceInstance, ServiceRecord } from '../records.ts'
import { TagCounts } from './tag-counts.ts'
import { foldCase } from '../topics.ts'

/** Shorter lists are built anew after each change, which takes less than a millisecond. */
const longMin = 1_000

/** A long list as it was after a log entry. */
interface KeptList {
  readonly index: number
  readonly rows: readonly ServiceInstance[]
}

/** All instances of a service. Names that differ only in case belong to the same service. */
export class ServiceGroup {
  /** In lower case. */
  readonly #name: string
  /** Sorted by node, then by id. */
  readonly #instances = new OrderedMap<Instance>()
  /** Kept up to date for long lists only. */
  #tags: TagCounts | undefined
  #kept: KeptList | undefined
  readonly #preparation = new Preparation<Instance>(longMin, (instance) => instance.shown)

  constructor(name: string) {
    this.#name = name
  }

  get size(): number {
    return this.#instances.size
  }

  /** Also called when the name or the tags of an instance changed. `old` is its former record in this group. */
  set(instance: Instance, old?: ServiceRecord): void {
    const { service } = instance
    if (old) this.#tags?.remove(old)
    this.#tags?.add(service)
    this.#instances.set(slotOf(service), instance)
    this.#settle()
  }

  delete(service: ServiceRecord): void {
    if (this.#instances.delete(slotOf(service))) this.#tags?.remove(service)
    this.#settle()
  }

  #settle(): void {
    if (this.size < longMin) {
      this.#tags = undefined
      this.#kept = undefined
    } else this.#tags ??= this.#countTags()
  }

  instances(): Instance[] {
    return this.#instances.valuesArray()
  }

  /**
   * The instances as readers see them after the log entry `index`. For a long list, only what has changed since the last
   * call is looked at.
   */
  shown(index: number, changes: History<InstanceMark>): readonly ServiceInstance[] {
    if (this.size < longMin) return this.instances().map((instance) => instance.shown)
    const marks =
      this.#kept && changes.after(this.#kept.index, ({ service }) => foldCase(service) === this.#name)
    const rows =
      this.#kept && marks
        ? this.#updated(this.#kept.rows, marks)
        : this.instances().map((instance) => instance.shown)
    this.#kept = { index, rows }
    return rows
  }

  /** Steps after which `shown` is fast, if it is not yet. */
  prepare(): Iterable<unknown> | undefined {
    return this.#preparation.steps(this.size, () => this.instances())
  }

  #updated(rows: readonly ServiceInstance[], marks: readonly InstanceMark[]): readonly ServiceInstance[] {
    const updated = rows.slice()
    let length = 0
    let next = 0
    const copyTo = (end: number): void => {
      while (next < end) updated[length++] = rows[next++] as ServiceInstance
    }
    for (const slot of [...new Set(marks.map(slotOf))].toSorted()) {
      const at = placeOf(slot, rows)
      copyTo(at)
      const old = rows[at]
      if (old && slotOf(old.service) === slot) next++
      const instance = this.#instances.get(slot)
      if (instance) updated[length++] = instance.shown
    }
    copyTo(rows.length)
    updated.length = length
    return updated
  }

  /** Usually contains a single name. The tags are sorted. */
  tagsByName(): ReadonlyMap<string, readonly string[]> {
    return (this.#tags ??= this.#countTags()).sorted()
  }

  #countTags(): TagCounts {
    return new TagCounts(this.instances().map(({ service }) => service))
  }
}

function slotOf({ node, id }: Pick<ServiceRecord, 'node' | 'id'>): string {
  return `${foldCase(node)}\0${id}`
}

/** The first position whose instance does not come before the slot. */
function placeOf(slot: string, rows: readonly ServiceInstance[]): number {
  let [from, to] = [0, rows.length]
  while (from < to) {
    const middle = (from + to) >> 1
    if (slotOf((rows[middle] as ServiceInstance).service) < slot) from = middle + 1
    else to = middle
  }
  return from
}
