/** Reads msgpack values from a stream. They are not framed, so their end must be found by parsing. */
import { Malformed } from '../formats/msgpack/malformed.ts'
import { Reader } from '../formats/msgpack/reader.ts'
import { readValue, type Value } from '../formats/msgpack/value.ts'

const firstBytes = 4_096

export class ValueReader {
  /** How many values belong together. */
  readonly #count: number
  #bytes = Buffer.alloc(0)
  #length = 0
  /** Everything before this offset has already been scanned. */
  #seen = 0
  /** The number of values that must still follow at that offset. */
  #pending: number

  constructor(count: number) {
    this.#count = count
    this.#pending = count
  }

  /** The bytes that were not read yet. */
  get rest(): Buffer {
    return this.#bytes.subarray(0, this.#length)
  }

  add(chunk: Buffer): void {
    const length = this.#length + chunk.length
    if (length > this.#bytes.length) {
      const larger = Buffer.allocUnsafe(Math.max(firstBytes, length, this.#bytes.length * 2))
      this.#bytes.copy(larger, 0, 0, this.#length)
      this.#bytes = larger
    }
    chunk.copy(this.#bytes, this.#length)
    this.#length = length
  }

  /** Undefined until all values are complete. Throws `Malformed`. */
  next(): readonly Value[] | undefined {
    if (!this.#isComplete()) return undefined
    const reader = new Reader(this.#bytes.subarray(0, this.#seen))
    const values = Array.from({ length: this.#count }, () => readValue(reader))
    const rest = this.#bytes.subarray(this.#seen, this.#length)
    // Copying the rest after each of many short values would take quadratic time.
    this.#bytes = rest.length > 0 ? this.#bytes.subarray(this.#seen) : Buffer.alloc(0)
    this.#length = rest.length
    this.#seen = 0
    this.#pending = this.#count
    return values
  }

  /** Continues where it stopped, so that the time does not depend on the number of pieces. */
  #isComplete(): boolean {
    // The usual case after a call, for which an exception would be slow.
    if (this.#seen === this.#length) return false
    const reader = new Reader(this.rest, this.#seen)
    try {
      for (; this.#pending > 0; this.#pending--) {
        this.#pending += reader.skipHead()
        this.#seen = reader.offset
      }
      return true
    } catch (error) {
      if (error instanceof Malformed && error.missingBytes > 0) return false
      throw error
    }
  }
}
