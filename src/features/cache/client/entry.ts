/** One subject in the cache of one token. */
import { Listeners } from '../../../base/listeners.ts'
import type { Stop } from '../../../base/stop.ts'
import { processLocal } from '../../../base/process-local.ts'
import { patch } from '../edits.ts'
import { kindOf, type Change, type Head, type Kind, type Subject } from '../protocol.ts'
import { shapes } from '../rows.ts'

export interface Content extends Pick<Change, 'version' | 'index' | 'marks'> {
  readonly rows: readonly unknown[]
  /** The size of each row as JSON. */
  readonly sizes: readonly number[]
  /** Grows when the content changes without a higher index: after a restore, or with other permissions. */
  readonly generation: number
}

/** The last confirmation of a stream. All its entries share this object. */
export interface Contact {
  /** When it arrived. */
  heardAtMs: number
  /** When the content was last known to include every committed write. */
  currentAtMs: number
  knownLeader: boolean
  /** The content includes every write up to this position of the log. -1 if it comes from disk. */
  position: number
  /** The next confirmation follows within this time. */
  intervalMs: number
}

/** The state and the permissions with which the content was read. */
export interface Origin extends Pick<Head, 'epoch' | 'rights'> {
  readonly applied: number
}

const ids = processLocal(() => ({ last: 0 }))

export class Entry {
  readonly subject: Subject
  readonly kind: Kind
  /** The entry's topic, which is never reused. */
  readonly topic = `cache:${++ids.last}`
  content: Content | undefined
  bytes = 0
  origin: Origin | undefined
  /** Undefined until a server has confirmed the content for the first time. */
  contact: Contact | undefined
  readonly createdAtMs: number
  /** When it was confirmed for the first time. */
  loadedAtMs = Number.POSITIVE_INFINITY
  usedAtMs: number
  /** Clients have requested the entry on more than one occasion, or have watched it. */
  isRepeated = false
  /** A blocking query has waited for its changes. */
  isWatched = false
  /** The entry has had rows, or has told of a shared name. So a service whose last instance is gone stays in use. */
  hasExisted = false
  /** The entry is listed in the configuration. */
  isPinned = false
  /** The agent follows the entry for its own use, so its age affects no client. */
  isInternal = false
  /** The number of requests waiting for the entry to load or change. */
  waiting = 0
  isDropped = false
  #value: { readonly of: Content; readonly value: unknown } | undefined
  #watchers: Listeners | undefined

  constructor(subject: Subject, nowMs: number) {
    this.subject = subject
    this.kind = kindOf(subject)
    this.createdAtMs = this.usedAtMs = nowMs
  }

  /** Whether the subject is a shared name. The agent's own instances of that name are then not part of it. */
  get isShared(): boolean {
    return this.content?.marks.peer !== undefined
  }

  /** What the query of the state would return. */
  get value(): unknown {
    const content = this.content as Content
    if (this.#value?.of !== content)
      this.#value = { of: content, value: shapes[this.kind].join(content.rows) }
    return this.#value.value
  }

  /** Throws if the change does not fit the content, and then changes nothing. */
  apply(
    { base, version, index, applied, marks, edits }: Omit<Change, 'subject'>,
    { epoch, rights }: Head,
  ): void {
    const before = this.content
    if (base !== undefined && base !== before?.version) {
      throw new Error(`a change of ${this.subject} is for version ${base}, not ${before?.version}`)
    }
    const decode = (shapes[this.kind].decode ?? ((row) => row)) as (row: unknown) => unknown
    const rows = patch(before?.rows ?? [], edits, decode)
    const sizes = patch(before?.sizes ?? [], edits, (row) => JSON.stringify(row).length)
    const generation = before ? before.generation + (index > before.index ? 0 : 1) : 0
    this.content = { version, index, marks, rows, sizes, generation }
    this.bytes = sizes.reduce((sum, size) => sum + size, this.subject.length)
    this.origin = { epoch, rights, applied }
    this.hasExisted ||= rows.length > 0 || marks.peer !== undefined || marks.sharedNames !== undefined
  }

  /** Calls `run` once, when the content has changed or a reader may have to decide differently. */
  watch(run: () => void): Stop {
    return (this.#watchers ??= new Listeners()).add(run)
  }

  wake(): void {
    const watchers = this.#watchers
    this.#watchers = undefined
    watchers?.notify()
  }
}
