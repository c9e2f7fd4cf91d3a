/**
 * Central accounting for memory that grows with requests. The total is what remains after the state. An owner may grow in proportion to
 * the free memory, so the largest owner is rejected first, and some memory stays free for the others.
 */
import { getHeapStatistics } from 'node:v8'
import { failure, type RegistryError } from '../base/failure.ts'
import { formatBytes, MiB } from '../formats/bytes.ts'
import { hostMemoryBytes } from './host-memory.ts'
import { processLocal } from '../base/process-local.ts'

/** The heap of a server without data and with empty caches, including the area for new objects. */
export const idleHeapBytes: number = 56 * MiB
/** The resident memory of a flooded server outside of the account: its heap, connections, native memory and garbage. */
const busyProcessBytes = 208 * MiB

/**
 * The memory that objects and values may take together. A heap limit set by hand may exceed the memory of the container or
 * host, of which a quarter stays free for the code, buffers and the system.
 */
export function memoryLimitBytes(): number {
  return Math.min(getHeapStatistics().heap_size_limit, 0.75 * hostMemoryBytes())
}

export { hostMemoryBytes }

/** `timesFree`: an owner may hold this multiple of the free memory. It is lower for heap objects, because a full heap is fatal. */
const owners = {
  requests: {
    timesFree: 1,
    what: 'requests with long addresses or headers, or many watches on one connection,',
  },
  streams: { timesFree: 1, what: 'many short requests on one connection' },
  incoming: { timesFree: 3, what: 'requests that are being received or committed' },
  lists: { timesFree: 1, what: 'lists that are being encoded' },
  answers: { timesFree: 3, what: 'large responses that clients have not read yet' },
  proxies: { timesFree: 1, what: 'the streams of proxies' },
} as const

export type Owner = keyof typeof owners
export const memoryOwners = Object.keys(owners) as readonly Owner[]

/** An owner with less than this share of the total is not the cause of a shortage, and is never refused. */
const guaranteedShare = 1 / 8
/** A higher multiple for a client that holds nothing yet, so that slow clients cannot lock it out. */
const firstTimesFree = 7

export interface Cache {
  readonly bytes: number
  shrinkTo(bytes: number): void
}

/** Idempotent. */
export type Release = () => void

export class MemoryAccount {
  /** The number of threads that divide the memory, each with an account of its own. */
  threads = 1
  /** Called after each MiB that was allocated. */
  onGrowth: (() => void) | undefined
  readonly #limitBytes: number
  readonly #hostBytes: number
  readonly #held: Record<Owner, number> = {
    requests: 0,
    streams: 0,
    incoming: 0,
    lists: 0,
    answers: 0,
    proxies: 0,
  }
  #heldBytes = 0
  #grownBytes = 0
  readonly #states = new Set<() => number>()
  readonly #caches = new Set<WeakRef<Cache>>()

  constructor(limitBytes: number, hostBytes = Infinity) {
    this.#limitBytes = limitBytes
    this.#hostBytes = hostBytes
  }

  /** The total has a lower bound, so that a state that exceeds its quota can still be read. */
  get totalBytes(): number {
    let stateBytes = 0
    for (const bytesOf of this.#states) stateBytes += bytesOf()
    const inLimit = Math.max(this.#limitBytes - idleHeapBytes - stateBytes, this.#limitBytes / 2)
    const inHost = Math.max(this.#hostBytes - busyProcessBytes - stateBytes, this.#hostBytes / 10)
    return Math.floor(Math.min(inLimit, inHost) / this.threads)
  }

  get cacheBytes(): number {
    return this.#liveCaches().reduce((sum, { bytes }) => sum + bytes, 0)
  }

  heldBy(owner: Owner): number {
    return this.#held[owner]
  }

  /** Subtracts the size of a state from the total until the returned function is called. */
  addState(stateBytes: () => number): Release {
    this.#states.add(stateBytes)
    return () => void this.#states.delete(stateBytes)
  }

  /** The account does not keep the cache alive. */
  addCache(cache: Cache): void {
    this.#caches.add(new WeakRef(cache))
  }

  /** Whether the owner may allocate `bytes` more. Caches do not count, because they can shrink. */
  hasRoom(owner: Owner, bytes: number, isFirstOfClient = false): boolean {
    const [total, held] = [this.totalBytes, this.#held[owner]]
    if (held === 0 || held + bytes <= total * guaranteedShare) return true
    const timesFree = isFirstOfClient ? firstTimesFree : owners[owner].timesFree
    return held + bytes <= timesFree * (total - this.#heldBytes - bytes)
  }

  reserve(owner: Owner, bytes: number, isFirstOfClient = false): Release | RegistryError {
    if (!this.hasRoom(owner, bytes, isFirstOfClient)) return this.refusal(owner)
    this.add(owner, bytes)
    return () => {
      this.add(owner, -bytes)
      bytes = 0
    }
  }

  /** Records memory that is already allocated, or freed if `bytes` is negative. */
  add(owner: Owner, bytes: number): void {
    this.#held[owner] += bytes
    this.#heldBytes += bytes
    if (bytes > 0) this.noteGrowth(bytes)
  }

  refusal(owner: Owner): RegistryError {
    const use = `${formatBytes(this.#held[owner])} of the ${formatBytes(this.totalBytes)}`
    return failure('api.busy', {
      reason: `${owners[owner].what} take ${use} that this agent has for requests`,
    })
  }

  /** Also called for caches and for work that creates much garbage. Acts once per MiB, so that small entries stay cheap. */
  noteGrowth(bytes: number): void {
    this.#grownBytes += bytes
    if (this.#grownBytes < MiB) return
    this.trimCaches()
    this.onGrowth?.()
  }

  /** Caches may use half of the memory that owners leave free. Beyond that, all caches shrink proportionally. */
  trimCaches(): void {
    this.#grownBytes = 0
    const [bytes, bytesMax] = [this.cacheBytes, Math.max(0, this.totalBytes - this.#heldBytes) / 2]
    if (bytes <= bytesMax) return
    for (const cache of this.#liveCaches()) cache.shrinkTo((cache.bytes * bytesMax) / bytes)
  }

  #liveCaches(): Cache[] {
    const live: Cache[] = []
    for (const reference of this.#caches) {
      const cache = reference.deref()
      if (cache) live.push(cache)
      else this.#caches.delete(reference)
    }
    return live
  }
}

export const memory = processLocal(() => new MemoryAccount(memoryLimitBytes(), hostMemoryBytes()))

/** Tracks the bytes that a port or connection holds for an owner. `bytesMax` prevents it from starving the others. */
export class MemoryPool {
  readonly #owner: Owner
  readonly #bytesMax: number
  #bytes = 0

  constructor(owner: Owner, bytesMax = Infinity) {
    this.#owner = owner
    this.#bytesMax = bytesMax
  }

  add(bytes: number): void {
    this.#bytes += bytes
    memory.add(this.#owner, bytes)
  }

  /** Returns an error if the pool may not grow by `bytes`. A small addition is rejected only if it exceeds `bytesMax`. */
  refusal(bytes = 0, isSmall = false): RegistryError | undefined {
    if (this.#bytes + bytes > this.#bytesMax)
      return failure('api.busy', {
        reason: `${owners[this.#owner].what} may take ${this.#bytesMax} bytes here`,
      })
    return isSmall || memory.hasRoom(this.#owner, bytes) ? undefined : memory.refusal(this.#owner)
  }
}
