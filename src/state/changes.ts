/** The latest changes, for clients that follow them. Every server retains them, so that a client can resume on another server. */
import { History } from './history.ts'
import type { KvRecord } from './records.ts'

export interface KeyChange {
  readonly index: number
  readonly key: string
  /** Undefined if the key did not exist. */
  readonly before: KvRecord | undefined
  /** Undefined if the key was deleted. */
  readonly after: KvRecord | undefined
}

/** An instance of a service changed or was removed. */
export interface InstanceMark {
  readonly index: number
  readonly service: string
  readonly node: string
  readonly id: string
}

/** The tags of a service changed, or the service was added or removed. */
export interface ServiceMark {
  readonly index: number
  readonly service: string
}

/** A record of a declared table was deleted. */
export interface Removal {
  readonly index: number
  readonly key: string
}

export class Changes {
  readonly keys = new History<KeyChange>()
  readonly instances = new History<InstanceMark>()
  readonly services = new History<ServiceMark>()
  readonly #removals = new Map<string, History<Removal>>()

  removalsFrom(table: string): History<Removal> {
    return this.#removals.getOrInsertComputed(table, () => new History())
  }

  /** Called after a snapshot was restored, since nothing is known about the changes before it. */
  beginAt(index: number): void {
    for (const history of [this.keys, this.instances, this.services, ...this.#removals.values()])
      history.forget(index)
  }
}

/** Keeps only the last of several marks for the same thing, because all of them report its current state. */
export function newest<Mark>(marks: readonly Mark[], nameOf: (mark: Mark) => string): readonly Mark[] {
  if (marks.length < 2) return marks
  const byName = new Map<string, Mark>()
  for (const mark of marks) {
    const name = nameOf(mark)
    byName.delete(name)
    byName.set(name, mark)
  }
  return [...byName.values()]
}
