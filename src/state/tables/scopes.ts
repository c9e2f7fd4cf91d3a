import type { Answer, Topic } from '../reader.ts'
import { emptyIndex, Tombstones, type ReapLimits } from './tombstones.ts'
import type { Watchers } from '../watchers.ts'

interface Scope {
  index: number
  /** Created by the first read after a change. */
  answer: Answer<unknown> | undefined
  /** Index of the entry that removed the name this scope is about, or 0. */
  endedAt: number
}

/** The index of each part of the catalog, with the cached answer. */
export class Scopes {
  readonly tombstones = new Tombstones()
  readonly #byTopic = new Map<Topic, Scope>()
  /** Answers that depend on several topics. */
  readonly #joint = new Map<readonly Topic[], Answer<unknown>>()
  /** See `raise`. */
  readonly #raised = new Map<Topic, number>()
  readonly #watchers: Watchers

  constructor(watchers: Watchers, permanent: readonly Topic[]) {
    this.#watchers = watchers
    for (const topic of permanent) this.restore(topic, emptyIndex)
  }

  indexes(): readonly (readonly [topic: Topic, index: number])[] {
    return Array.from(this.#byTopic, ([topic, { index }]) => [topic, index] as const)
  }

  /** Sets an index. Nobody can be waiting yet. */
  restore(topic: Topic, index: number): void {
    this.#byTopic.set(topic, { index, answer: undefined, endedAt: 0 })
  }

  /** Called when something in the scope changed. */
  move(topic: Topic, index: number): void {
    const scope = this.#byTopic.get(topic)
    if (!scope) this.restore(topic, index)
    else {
      // The name was removed and added again by the same entry, so its tombstone must go.
      if (scope.endedAt === index) this.tombstones.remove(topic)
      scope.index = index
      scope.answer = undefined
      scope.endedAt = 0
    }
    this.#watchers.touch(topic)
  }

  /**
   * Gives a permanent scope a higher index for readers, although its answer stays. Snapshots keep the index of the last `move`,
   * so they are the same in every release. The caller raises it again from the restored records.
   */
  raise(topic: Topic, index: number): void {
    if (index <= (this.#raised.get(topic) ?? 0)) return
    this.#raised.set(topic, index)
    const scope = this.#byTopic.get(topic)
    if (scope?.answer) scope.answer = { index: this.indexOf(topic), value: scope.answer.value }
    this.#watchers.touch(topic)
  }

  /**
   * Called when the name that the scope is about was removed. Only its
   * index remains until the tombstone is removed.
   */
  end(topic: Topic, index: number): void {
    const scope = this.#byTopic.get(topic)
    // One entry may remove a name more than once, but it needs a single tombstone.
    if (!scope || scope.endedAt === index) return
    scope.endedAt = index
    this.tombstones.add(topic, index)
  }

  hasTombstones(upTo: number): boolean {
    return this.tombstones.has(upTo)
  }

  reap(reach: ReapLimits): void {
    this.tombstones.reap(reach, (topic, index) => {
      const scope = this.#byTopic.get(topic)
      return scope !== undefined && scope.index <= index && this.#byTopic.delete(topic)
    })
  }

  /** Also true for a removed name, until its tombstone is reaped. */
  has(topic: Topic): boolean {
    return this.#byTopic.has(topic)
  }

  /** For answers that are cheap to compute. */
  indexOf(topic: Topic): number {
    const index = this.#byTopic.get(topic)?.index ?? this.tombstones.reaped
    return Math.max(index, this.#raised.get(topic) ?? 0)
  }

  /** Whether `answer` costs nothing, because nothing has changed since the last one. */
  isReady(topic: Topic): boolean {
    const scope = this.#byTopic.get(topic)
    return !scope || scope.answer !== undefined
  }

  /** `read` must depend only on this topic, because its result is cached until the index changes. */
  answer<T>(topic: Topic, read: () => T): Answer<T> {
    const scope = this.#byTopic.get(topic)
    if (!scope) return { index: this.tombstones.reaped, value: read() }
    scope.answer ??= { index: this.indexOf(topic), value: read() }
    return scope.answer as Answer<T>
  }

  /** Like `answer`, for several topics, which must always be passed as the same array object. */
  answerOfAll<T>(all: readonly Topic[], read: () => T): Answer<T> {
    const index = Math.max(...all.map((topic) => this.indexOf(topic)))
    const known = this.#joint.get(all)
    if (known?.index === index) return known as Answer<T>
    const answer = { index, value: read() }
    this.#joint.set(all, answer)
    return answer
  }
}
