/** `cache { services }`: loads services into the cache before they are first requested. */
import type { Clock } from '../../../base/clock.ts'
import type { Stop } from '../../../base/stop.ts'
import { foldCase } from '../../../state/topics.ts'
import type { Subject } from '../protocol.ts'
import type { Cache } from './cache.ts'
import type { Entry } from './entry.ts'

/** Tokens may change, and an entry that was rejected may be accepted later. */
const updateMs = 2_000

interface PinParts {
  readonly cache: Cache
  readonly clock: Clock
  /** Names, or prefixes that end in `*`. */
  readonly patterns: () => readonly string[]
  /** The secrets of the default token and the DNS token. */
  readonly secrets: () => readonly string[]
}

export class Pins {
  readonly #parts: PinParts
  #pinned = new Set<Entry>()
  #unwatch: Stop[] = []

  constructor(parts: PinParts) {
    this.#parts = parts
  }

  /** Call this at the start, and when the patterns change. */
  readonly update = (): void => {
    const { clock, patterns, secrets } = this.#parts
    const before = this.#pinned
    this.stop()
    this.#pinned = new Set()
    const wanted = patterns().map(foldCase)
    const prefixes = wanted.filter((pattern) => pattern.endsWith('*')).map((pattern) => pattern.slice(0, -1))
    for (const secret of wanted.length > 0 ? new Set(secrets()) : []) {
      const names = wanted.filter((pattern) => !pattern.endsWith('*'))
      const list = prefixes.length > 0 ? this.#pin(secret, 'services:') : undefined
      if (list) this.#unwatch.push(list.watch(() => clock.soon(this.#updateUnlessStopped)))
      const known = list?.content
        ? [...(list.value as ReadonlyMap<string, unknown>).keys()].map(foldCase)
        : []
      for (const name of known) if (prefixes.some((prefix) => name.startsWith(prefix))) names.push(name)
      for (const name of names) this.#pin(secret, `service:${name}`)
    }
    for (const entry of before) entry.isPinned = this.#pinned.has(entry)
    if (wanted.length > 0) this.#unwatch.push(clock.after(updateMs, this.update))
  }

  /** Deferred, because the cache may be in the middle of a change. */
  readonly #updateUnlessStopped = (): void => {
    if (this.#unwatch.length > 0) this.update()
  }

  stop(): void {
    for (const unwatch of this.#unwatch.splice(0)) unwatch()
  }

  #pin(secret: string, subject: Subject): Entry | undefined {
    const entry = this.#parts.cache.use(secret, subject, 'pinned')?.entry
    if (entry) this.#pinned.add(entry)
    return entry
  }
}
