import { Malformed } from '../../formats/msgpack/malformed.ts'
import { Reader } from '../../formats/msgpack/reader.ts'
import { fieldsOf, numberOf, readValue, type Value } from '../../formats/msgpack/value.ts'

/** `type` is the number of the log command that writes such records. */
type TakeRecord = (type: number, value: Value) => void

const typeBytes = 1

/** Splits Consul's `state.bin` into records: a type, then a msgpack value, without any length. */
export class RecordStream {
  /** The log index of the snapshot. Undefined before the header is complete. */
  lastIndex: number | undefined
  readonly #take: TakeRecord
  #parts: Buffer[] = []
  #size = 0
  /** The minimum number of bytes needed before the next record can be complete. */
  #wanted = 1

  constructor(take: TakeRecord) {
    this.#take = take
  }

  /** Throws `Malformed` for anything else. */
  add(chunk: Buffer): void {
    this.#parts.push(chunk)
    this.#size += chunk.length
    if (this.#size < this.#wanted) return
    const bytes = Buffer.concat(this.#parts, this.#size)
    let start = 0
    for (let end = this.#takeOne(bytes, start); end !== undefined; end = this.#takeOne(bytes, start))
      start = end
    const rest = bytes.subarray(start)
    this.#parts = [rest]
    this.#size = rest.length
  }

  /** Throws if the last record is incomplete. */
  end(): void {
    if (this.lastIndex === undefined || this.#size > 0) throw new Malformed('the last record is incomplete')
  }

  /** Returns where the record ends; undefined if it is incomplete. */
  #takeOne(bytes: Buffer, start: number): number | undefined {
    const valueAt = start + (this.lastIndex === undefined ? 0 : typeBytes)
    const reader = new Reader(bytes, valueAt)
    try {
      reader.skip()
    } catch (error) {
      if (!(error instanceof Malformed) || error.missingBytes === 0) throw error
      this.#wanted = bytes.length - start + error.missingBytes
      return undefined
    }
    const value = readValue(new Reader(bytes, valueAt))
    if (this.lastIndex === undefined) this.lastIndex = numberOf(fieldsOf(value)['LastIndex'])
    else this.#take(bytes[start] as number, value)
    return reader.offset
  }
}
