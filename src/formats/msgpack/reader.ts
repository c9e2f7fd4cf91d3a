import { Malformed } from './malformed.ts'

/** Reads msgpack in its old and new forms. Strings and byte strings are interchangeable. */
export class Reader {
  readonly bytes: Buffer
  offset: number

  constructor(bytes: Buffer, offset = 0) {
    this.bytes = bytes
    this.offset = offset
  }

  /** If the next value is nil, consumes it and returns true. */
  nil(): boolean {
    if (this.#peek() !== 0xc0) return false
    this.offset += 1
    return true
  }

  boolean(): boolean {
    const tag = this.#tag()
    if (tag === 0xc3 || tag === 1) return true
    if (tag === 0xc2 || tag === 0) return false
    throw new Malformed(`expected a boolean, got tag ${tag}`)
  }

  /** The type of the next value. Extensions count as `raw`, and are rejected when read. */
  nextKind(): 'nil' | 'boolean' | 'integer' | 'float' | 'raw' | 'array' | 'map' {
    const tag = this.#peek()
    if (tag === 0xc0) return 'nil'
    if (tag === 0xc2 || tag === 0xc3) return 'boolean'
    if (tag === 0xca || tag === 0xcb) return 'float'
    if (isArrayTag(tag)) return 'array'
    if ((tag >= 0x80 && tag <= 0x8f) || tag === 0xde || tag === 0xdf) return 'map'
    return tag < 0x80 || tag >= 0xe0 || (tag >= 0xcc && tag <= 0xd3) ? 'integer' : 'raw'
  }

  /** Reads any integer. A bigint only above 2^53. */
  exactInteger(): number | bigint {
    if (this.#peek() !== 0xcf) return this.#integer()
    this.offset += 1
    const value = this.take(8).readBigUInt64BE()
    return value > BigInt(Number.MAX_SAFE_INTEGER) ? value : Number(value)
  }

  /** Reads any integer format. Throws if the value is not between 0 and `max`. */
  unsigned(max: number): number {
    const value = this.#integer()
    if (value < 0 || value > max) throw new Malformed(`integer ${value} is outside of 0…${max}`)
    return value
  }

  float(): number {
    const tag = this.#peek()
    if (tag !== 0xca && tag !== 0xcb) return this.#integer()
    this.offset += 1
    return tag === 0xca ? this.take(4).readFloatBE() : this.take(8).readDoubleBE()
  }

  /** Returns a view, not a copy. Copy it before storing it. */
  raw(): Buffer {
    return this.nextIsArray() ? this.#bytesFromArray() : this.take(this.#rawLength())
  }

  text(): string {
    if (this.nextIsArray()) return this.#bytesFromArray().toString()
    const length = this.#rawLength()
    return this.bytes.toString('utf8', this.#pass(length), this.offset)
  }

  arrayLength(): number {
    const tag = this.#tag()
    if (tag >= 0x90 && tag <= 0x9f) return tag & 0x0f
    if (tag === 0xdc) return this.#uint(2)
    if (tag === 0xdd) return this.#uint(4)
    throw new Malformed(`expected a list, got tag ${tag}`)
  }

  mapLength(): number {
    const tag = this.#tag()
    if (tag >= 0x80 && tag <= 0x8f) return tag & 0x0f
    if (tag === 0xde) return this.#uint(2)
    if (tag === 0xdf) return this.#uint(4)
    throw new Malformed(`expected a map, got tag ${tag}`)
  }

  nextIsArray(): boolean {
    return isArrayTag(this.#peek())
  }

  /** Skips one value of any type. This is a loop, so that deep nesting needs no stack. */
  skip(): void {
    for (let pending = 1; pending > 0; pending--) pending += this.skipHead()
  }

  /** Skips a value but not its children, and returns their number. */
  skipHead(): number {
    const tag = this.#peek()
    if (isArrayTag(tag)) return this.arrayLength()
    if ((tag >= 0x80 && tag <= 0x8f) || tag === 0xde || tag === 0xdf) return 2 * this.mapLength()
    this.offset += 1
    if (tag < 0x80 || tag >= 0xe0 || (tag >= 0xc0 && tag <= 0xc3)) return 0
    this.#pass(this.#bodyLength(tag))
    return 0
  }

  take(length: number): Buffer {
    return this.bytes.subarray(this.#pass(length), this.offset)
  }

  /** Advances past the next `length` bytes, and returns their offset. */
  #pass(length: number): number {
    const start = this.offset
    const missing = start + length - this.bytes.length
    if (missing > 0) throw new Malformed('the value is truncated', missing)
    this.offset = start + length
    return start
  }

  #rawLength(): number {
    const tag = this.#tag()
    if (tag >= 0xa0 && tag <= 0xbf) return tag & 0x1f
    if (tag === 0xd9 || tag === 0xc4) return this.#uint(1)
    if (tag === 0xda || tag === 0xc5) return this.#uint(2)
    if (tag === 0xdb || tag === 0xc6) return this.#uint(4)
    throw new Malformed(`expected a string, got tag ${tag}`)
  }

  #bodyLength(tag: number): number {
    if (tag <= 0xbf) return tag & 0x1f
    if (tag >= 0xd4 && tag <= 0xd8) return 1 + (1 << (tag - 0xd4))
    const fixed = fixedBodyBytes[tag]
    if (fixed !== undefined) return fixed
    const prefix = lengthPrefixBytes[tag]
    if (prefix === undefined) throw new Malformed(`unknown tag ${tag}`)
    const extensionType = tag >= 0xc7 && tag <= 0xc9 ? 1 : 0
    return this.#uint(prefix) + extensionType
  }

  #integer(): number {
    const tag = this.#tag()
    if (tag < 0x80) return tag
    if (tag >= 0xe0) return tag - 0x100
    if (tag >= 0xcc && tag <= 0xce) return this.#uint(1 << (tag - 0xcc))
    if (tag >= 0xd0 && tag <= 0xd2) {
      const width = 1 << (tag - 0xd0)
      return this.take(width).readIntBE(0, width)
    }
    if (tag === 0xcf) return Number(this.take(8).readBigUInt64BE())
    if (tag === 0xd3) return Number(this.take(8).readBigInt64BE())
    throw new Malformed(`expected an integer, got tag ${tag}`)
  }

  #bytesFromArray(): Buffer {
    const length = this.arrayLength()
    const left = this.bytes.length - this.offset
    if (length > left) throw new Malformed('the list is truncated', length - left)
    const bytes = Buffer.alloc(length)
    for (let at = 0; at < length; at++) bytes[at] = this.unsigned(0xff)
    return bytes
  }

  #uint(width: number): number {
    return this.bytes.readUIntBE(this.#pass(width), width)
  }

  #tag(): number {
    const tag = this.#peek()
    this.offset += 1
    return tag
  }

  #peek(): number {
    const tag = this.bytes[this.offset]
    if (tag === undefined) throw new Malformed('the value is truncated', 1)
    return tag
  }
}

/** Size of floats and integers. */
const fixedBodyBytes: Readonly<Record<number, number>> = {
  0xca: 4,
  0xcb: 8,
  0xcc: 1,
  0xcd: 2,
  0xce: 4,
  0xcf: 8,
  0xd0: 1,
  0xd1: 2,
  0xd2: 4,
  0xd3: 8,
}

/** Size of the length of strings, byte strings and extensions. */
const lengthPrefixBytes: Readonly<Record<number, number>> = {
  0xc4: 1,
  0xc5: 2,
  0xc6: 4,
  0xc7: 1,
  0xc8: 2,
  0xc9: 4,
  0xd9: 1,
  0xda: 2,
  0xdb: 4,
}

function isArrayTag(tag: number): boolean {
  return (tag >= 0x90 && tag <= 0x9f) || tag === 0xdc || tag === 0xdd
}
