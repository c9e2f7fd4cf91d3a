/**
 * A *receipt* is the result of a log entry that has a stamp, the ID that all attempts of one write share. The
 * leader answers a retry from it. Every server keeps them, because any may be the next leader.
 *
 * They are needed only for seconds, so they live in a ring of fixed size, outside the replicated state. Most
 * results are true or false, and take one byte. Others have *details*, with a budget of their own.
 */
import type { Receipt } from '../../ports/stamp.ts'
import { stampKeyBytes } from '../../domain/stamp-key.ts'
import { keyBytes, recordBytes, type CommandResult, type EntryStamp } from '../../state/index.ts'

/** The entry exists, but what its reply needs was too large or has been evicted. */
export type PartialReceipt = Pick<Receipt, 'position'>

interface Details extends Omit<Receipt, 'position'> {
  readonly bytes: number
}

const Outcome = { false: 0, true: 1, detailed: 2 } as const
const detailBytesPerReceipt = 32
const detailBytesMin = 4_096
const overheadBytes = 192

/**
 * Receipts are numbered from 1. Each hash bucket has the number of its newest receipt, which links to the one
 * before. A chain ends where the ring has been overwritten, so eviction needs no unlinking.
 */
export class Receipts {
  readonly #capacity: number
  readonly #keys: Buffer
  readonly #positions: Float64Array
  readonly #outcomes: Uint8Array
  /** How many receipts ago the same bucket was last used. */
  readonly #distances: Uint32Array
  readonly #buckets: Float64Array
  readonly #details = new Map<number, Details>()
  readonly #detailBytesMax: number
  #detailBytes = 0
  /** Receipts up to this number have no details. */
  #trimmed = 0
  #count = 0
  #floor = 0

  constructor(capacity: number) {
    this.#capacity = capacity
    this.#keys = Buffer.alloc(capacity * stampKeyBytes)
    this.#positions = new Float64Array(capacity)
    this.#outcomes = new Uint8Array(capacity)
    this.#distances = new Uint32Array(capacity)
    this.#buckets = new Float64Array(Math.ceil(capacity / 2))
    this.#detailBytesMax = Math.max(detailBytesMin, capacity * detailBytesPerReceipt)
  }

  /** Every applied entry above this position that has a stamp has a receipt. */
  get floor(): number {
    return this.#floor
  }

  /** What the floor will be after half of the ring has been replaced. */
  get midpoint(): number {
    const number = this.#count - Math.floor(this.#capacity / 2)
    // Until the ring is half full, that many new receipts evict nothing.
    return Math.max(this.#floor, number > 0 ? (this.#positions[number % this.#capacity] as number) : 0)
  }

  /**
   * A Raft snapshot has replaced the entries up to this position. They were never applied here, so they have
   * no receipts.
   */
  skipTo(position: number): void {
    this.#floor = Math.max(this.#floor, position)
  }

  add({ key, recordId }: EntryStamp, position: number, result: CommandResult): void {
    const number = ++this.#count
    const [slot, bucket] = [number % this.#capacity, this.#bucketOf(key)]
    // This evicts the slot's receipt. A snapshot may have raised the floor beyond it already.
    this.#floor = Math.max(this.#floor, this.#positions[slot] as number)
    this.#keys.write(key, slot * stampKeyBytes, 'latin1')
    this.#positions[slot] = position
    this.#distances[slot] = Math.min(this.#capacity, number - (this.#buckets[bucket] as number))
    this.#buckets[bucket] = number
    // The reply needs neither the ID of a record, nor the reason of a refusal, nor the rows of a transaction.
    const isBoolean = recordId === '' && 'done' in result && !result.outcome
    this.#outcomes[slot] = isBoolean ? Number(result.done) : Outcome.detailed
    if (!isBoolean) this.#retain(number, { result, recordId, bytes: overheadBytes + bytesOf(result) })
    this.#trim()
  }

  find(key: string): Receipt | PartialReceipt | undefined {
    const evicted = Math.max(0, this.#count - this.#capacity)
    for (let number = this.#buckets[this.#bucketOf(key)] as number; number > evicted;) {
      const slot = number % this.#capacity
      if (this.#hasKey(slot, key)) return this.#receipt(number, slot)
      number -= this.#distances[slot] as number
    }
    return undefined
  }

  #receipt(number: number, slot: number): Receipt | PartialReceipt {
    const [position, outcome] = [this.#positions[slot] as number, this.#outcomes[slot]]
    if (outcome !== Outcome.detailed)
      return { position, result: { done: outcome === Outcome.true }, recordId: '' }
    const details = this.#details.get(number)
    return details ? { position, result: details.result, recordId: details.recordId } : { position }
  }

  /** One large transaction must not evict the details of all other writes. */
  #retain(number: number, details: Details): void {
    if (details.bytes > this.#detailBytesMax / 4) return
    this.#details.set(number, details)
    this.#detailBytes += details.bytes
  }

  /** Drops the oldest details while they exceed their budget, and those whose receipts have left the ring. */
  #trim(): void {
    while (this.#detailBytes > this.#detailBytesMax || this.#trimmed < this.#count - this.#capacity) {
      this.#detailBytes -= this.#details.get(++this.#trimmed)?.bytes ?? 0
      this.#details.delete(this.#trimmed)
    }
  }

  #hasKey(slot: number, key: string): boolean {
    for (let at = 0; at < stampKeyBytes; at++)
      if (this.#keys[slot * stampKeyBytes + at] !== key.charCodeAt(at)) return false
    return true
  }

  /** Keys are hashes already. */
  #bucketOf(key: string): number {
    return ((key.charCodeAt(0) << 16) | (key.charCodeAt(1) << 8) | key.charCodeAt(2)) % this.#buckets.length
  }
}

/**
 * The memory that a result retains. A tree would keep an old version of the whole key/value store alive, so
 * it counts as infinite, and is never kept.
 */
function bytesOf(result: CommandResult): number {
  if ('refused' in result) return 2 * result.refused.length
  const { outcome } = result
  if (!outcome) return 0
  if ('errors' in outcome) return recordBytes(outcome)
  let bytes = 0
  for (const row of outcome.rows)
    bytes += 'tree' in row ? Infinity : 'key' in row ? keyBytes(row.key) : recordBytes(row)
  return bytes
}
