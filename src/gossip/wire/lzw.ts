/**
 * LZW as in GIF and Go's compress/lzw: codes are packed starting with the lowest bit, with 8-bit literals and
 * 9 to 12 bits per code. It is memberlist's only compression.
 */
import { Malformed } from '../../formats/msgpack/malformed.ts'

const clearCode = 256
const endCode = 257
const widthMin = 9
const widthMax = 12
const codesMax = 1 << widthMax

/** Accepts streams with and without a leading clear code, since Go's releases differ. */
export function decompress(packed: Uint8Array, bytesMax: number): Buffer {
  const codes = new CodeReader(packed)
  const output = new Output(bytesMax)
  // A code represents the string written before it plus the first byte written
  // after that, which is a slice of the output.
  const codesPossible = Math.min(codesMax, endCode + 1 + packed.length)
  const starts = new Uint32Array(codesPossible)
  const lengths = new Uint32Array(codesPossible)
  let width = widthMin
  let top = endCode
  let previousStart = -1
  for (;;) {
    const code = codes.next(width)
    if (code === endCode) return output.finish()
    if (code === clearCode) {
      width = widthMin
      top = endCode
      previousStart = -1
      continue
    }
    const start = output.length
    if (previousStart >= 0) {
      starts[top] = previousStart
      lengths[top] = start - previousStart + 1
    }
    if (code < clearCode) output.literal(code)
    else if (code <= top) output.repeat(starts[code] as number, lengths[code] as number)
    else throw new Malformed(`LZW code ${code} is not defined yet`)
    previousStart = start
    top += 1
    if (top < 1 << width) continue
    if (width < widthMax) width += 1
    else {
      // The table is full. It stays unchanged until the next clear code.
      top -= 1
      previousStart = -1
    }
  }
}

/** The output is identical to that of Go 1.17 and later. */
export function compress(plain: Uint8Array): Buffer {
  return codesOf(plain).finish()
}

/** A segment ends with an empty table at a byte boundary, so it can precede another segment or the output of `compress`. */
export function compressSegment(plain: Uint8Array): Buffer {
  return codesOf(plain).finishSegment()
}

function codesOf(plain: Uint8Array): CodeWriter {
  const codes = new CodeWriter(plain.length)
  if (plain.length === 0) return codes
  const table = new PairTable(plain.length)
  let prefix = plain[0] as number
  for (let at = 1; at < plain.length; at++) {
    const byte = plain[at] as number
    const known = table.find(prefix, byte)
    if (known !== undefined) {
      prefix = known
      continue
    }
    const fresh = codes.write(prefix)
    if (fresh === undefined) table.clear()
    else table.add(prefix, byte, fresh)
    prefix = byte
  }
  codes.write(prefix)
  return codes
}

class CodeReader {
  readonly #packed: Uint8Array
  #at = 0
  #bits = 0
  #count = 0

  constructor(packed: Uint8Array) {
    this.#packed = packed
  }

  next(width: number): number {
    while (this.#count < width) {
      const byte = this.#packed[this.#at++]
      if (byte === undefined) throw new Malformed('the LZW stream has no end code')
      this.#bits |= byte << this.#count
      this.#count += 8
    }
    const code = this.#bits & ((1 << width) - 1)
    this.#bits >>>= width
    this.#count -= width
    return code
  }
}

class CodeWriter {
  readonly #packed: Buffer
  #length = 0
  #bits = 0
  #count = 0
  #width = widthMin
  #top = endCode

  constructor(plainBytes: number) {
    // At worst, one 12-bit code per byte, a clear code for every 3 837 of them, and the codes at the end.
    this.#packed = Buffer.allocUnsafe(Math.ceil(plainBytes * 1.51) + 16)
    this.#pack(clearCode)
  }

  /** Returns the new code for `code` followed by its next byte, or undefined if all codes were used up. */
  write(code: number): number | undefined {
    this.#pack(code)
    this.#top += 1
    if (this.#top === 1 << this.#width) this.#width += 1
    if (this.#top < codesMax - 1) return this.#top
    this.#pack(clearCode)
    this.#width = widthMin
    this.#top = endCode
    return undefined
  }

  finish(): Buffer {
    this.#pack(endCode)
    if (this.#count > 0) this.#packed[this.#length++] = this.#bits
    return this.#packed.subarray(0, this.#length)
  }

  /** Further clear codes are padding: each takes one bit more than a byte. */
  finishSegment(): Buffer {
    this.#pack(clearCode)
    this.#width = widthMin
    while (this.#count > 0) this.#pack(clearCode)
    return Buffer.from(this.#packed.subarray(0, this.#length))
  }

  #pack(code: number): void {
    this.#bits |= code << this.#count
    this.#count += this.#width
    while (this.#count >= 8) {
      this.#packed[this.#length++] = this.#bits
      this.#bits >>>= 8
      this.#count -= 8
    }
  }
}

class Output {
  readonly #bytesMax: number
  #bytes = Buffer.allocUnsafe(4_096)
  length = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  literal(byte: number): void {
    this.#room(1)
    this.#bytes[this.length++] = byte
  }

  /** The slice may overlap with the bytes being written. This is how runs are encoded. */
  repeat(start: number, length: number): void {
    this.#room(length)
    for (let at = start; at < start + length; at++) this.#bytes[this.length++] = this.#bytes[at] as number
  }

  finish(): Buffer {
    return this.#bytes.subarray(0, this.length)
  }

  #room(more: number): void {
    const needed = this.length + more
    if (needed > this.#bytesMax) throw new Malformed(`it decompresses to more than ${this.#bytesMax} bytes`)
    if (needed <= this.#bytes.length) return
    const larger = Buffer.allocUnsafe(Math.max(needed, this.#bytes.length * 2))
    this.#bytes.copy(larger, 0, 0, this.length)
    this.#bytes = larger
  }
}

/**
 * Maps a prefix code and the next byte to a code. Open addressing,
 * with at least twice as many slots as entries.
 */
class PairTable {
  readonly #slots: Uint32Array

  constructor(plainBytes: number) {
    const pairsMax = Math.min(plainBytes, codesMax)
    this.#slots = new Uint32Array(1 << (33 - Math.clz32(pairsMax)))
  }

  find(prefix: number, byte: number): number | undefined {
    const entry = this.#slots[this.#slotOf(prefix, byte)] as number
    return entry === 0 ? undefined : entry & 0xfff
  }

  add(prefix: number, byte: number, code: number): void {
    this.#slots[this.#slotOf(prefix, byte)] = (((prefix << 8) | byte) << 12) | code
  }

  clear(): void {
    this.#slots.fill(0)
  }

  #slotOf(prefix: number, byte: number): number {
    const pair = (prefix << 8) | byte
    const mask = this.#slots.length - 1
    let slot = ((pair >>> 6) ^ pair ^ (pair << 5)) & mask
    for (;;) {
      const entry = this.#slots[slot] as number
      if (entry === 0 || entry >>> 12 === pair) return slot
      slot = (slot + 1) & mask
    }
  }
}
