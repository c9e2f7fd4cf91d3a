import type { ServiceRecord } from '../records.ts'

type Tagged = Pick<ServiceRecord, 'name' | 'tags'>

/** Counts the instances with each tag, by exact service name, so that a change to one instance does not make readers scan all others. */
export class TagCounts {
  readonly #byName = new Map<string, { instances: number; readonly tags: Map<string, number> }>()
  #sorted: ReadonlyMap<string, readonly string[]> | undefined

  constructor(services: Iterable<Tagged>) {
    for (const service of services) this.add(service)
  }

  add({ name, tags }: Tagged): void {
    const counts = this.#byName.get(name) ?? { instances: 0, tags: new Map<string, number>() }
    if (counts.instances === 0) this.#byName.set(name, counts)
    counts.instances += 1
    if (counts.instances === 1) this.#sorted = undefined
    for (const tag of tags) {
      const count = counts.tags.get(tag) ?? 0
      counts.tags.set(tag, count + 1)
      if (count === 0) this.#sorted = undefined
    }
  }

  /** For a service that was added before. */
  remove({ name, tags }: Tagged): void {
    const counts = this.#byName.get(name)
    if (!counts) return
    counts.instances -= 1
    if (counts.instances === 0) this.#byName.delete(name)
    if (counts.instances === 0) this.#sorted = undefined
    for (const tag of tags) {
      const count = counts.tags.get(tag) ?? 0
      if (count > 1) counts.tags.set(tag, count - 1)
      else counts.tags.delete(tag)
      if (count <= 1) this.#sorted = undefined
    }
  }

  /** The tags are sorted. Returns the same object until they change. */
  sorted(): ReadonlyMap<string, readonly string[]> {
    this.#sorted ??= new Map(
      Array.from(this.#byName, ([name, { tags }]) => [name, [...tags.keys()].toSorted()]),
    )
    return this.#sorted
  }
}
