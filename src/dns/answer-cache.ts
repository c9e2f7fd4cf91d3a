/** Caches answers until the data they were built from changes. */
import { heapShare } from '../system/heap-share.ts'
import { memory, type Cache } from '../system/memory.ts'
import type { Answer } from './answer/answer.ts'
import type { Directory } from './directory/directory.ts'
import type { Found, Lookup } from './answer/lookup.ts'
import { recordType } from './answer/message.ts'

interface CachedAnswer {
  readonly answer: Answer
  /** Removes it from the cache. */
  readonly drop: () => void
}

/** The limit per record type. Queries for random names must not fill the memory. */
const answersMax = 2_048

export class AnswerCache implements Cache {
  readonly #lookup: Lookup
  readonly #directory: Directory
  /** By type and name, oldest first. */
  readonly #cached = new Map(
    [...Object.values(recordType), otherType].map((type) => [type, new Map<string, CachedAnswer>()]),
  )

  /** The cached answers of all types, oldest first. */
  readonly #all = new Set<CachedAnswer>()
  readonly #bytesMax: number
  #bytes = 0

  /** `bytesMax` bounds the sum, because many names can lead to the same large service. */
  constructor(lookup: Lookup, directory: Directory, bytesMax = heapShare(1 / 8)) {
    this.#bytesMax = bytesMax
    this.#lookup = lookup
    this.#directory = directory
    memory.addCache(this)
  }

  get bytes(): number {
    return this.#bytes
  }

  shrinkTo(bytes: number): void {
    while (this.#all.size > 0 && this.#bytes > bytes) this.#all.values().next().value?.drop()
  }

  clear(): void {
    for (const { drop } of this.#all) drop()
  }

  get size(): number {
    return this.#all.size
  }

  get(name: string, type: number): Answer | undefined {
    return this.#answersTo(type).get(name)?.answer
  }

  /** Looks up what is not cached, and everything that depends on the caller. */
  find(name: string, type: number, caller?: string): Found {
    if (caller !== undefined) return this.#lookup.find(name, type, caller)
    const answers = this.#answersTo(type)
    const cached = answers.get(name)
    if (cached) return { answer: cached.answer, topics: [] }
    const found = this.#lookup.find(name, type)
    if (!found.answer || found.topics.length === 0) return found
    const bytes = memoryOf(found.answer)
    if (answers.size >= answersMax) answers.values().next().value?.drop()
    this.shrinkTo(this.#bytesMax - bytes)
    memory.noteGrowth(bytes)
    const forget = (): void => {
      if (!this.#all.delete(kept)) return
      answers.delete(name)
      this.#bytes -= bytes
    }
    const unwatch = this.#directory.watch(found.topics, forget)
    const drop = (): void => {
      unwatch()
      forget()
    }
    const kept: CachedAnswer = { answer: found.answer, drop }
    answers.set(name, kept)
    this.#all.add(kept)
    this.#bytes += bytes
    return found
  }

  /** There are no records of other types, so they share their answers. */
  #answersTo(type: number): Map<string, CachedAnswer> {
    return (this.#cached.get(type) ?? this.#cached.get(otherType)) as Map<string, CachedAnswer>
  }
}

const otherType = 0

/** The memory overhead of the objects that wrap a record's bytes. */
const recordOverhead = 300

/** An estimate. The bytes of rows are kept twice, because of the ring. */
function memoryOf({ lead, rows, additional, oneOf }: Answer): number {
  let sum = recordOverhead
  for (const { bytes, target } of [...lead, ...rows]) {
    sum += 2 * bytes + recordOverhead * (target ? 2 + target.own.length + target.others.length : 1)
  }
  for (const { length } of additional) sum += length + recordOverhead
  for (const each of oneOf) sum += memoryOf(each)
  return sum
}
