/**
 * Writes msgpack as Consul does, without extensions: byte strings and text share the old `raw` format, and
 * lengths and unsigned integers take the shortest form.
 */
export class Writer {
  #bytes: Buffer
  #length = 0

  constructor(expectedBytes = 256) {
    this.#bytes = Buffer.allocUnsafe(expectedBytes)
  }

  nil(): void {
    this.byte(0xc0)
  }

  boolean(value: boolean): void {
    this.byte(value ? 0xc3 : 0xc2)
  }

  unsigned(value: number): void {
    if (value < 0x80) this.byte(value)
    else if (value <= 0xff) this.#prefixed(0xcc, value, 1)
    else if (value <= 0xffff) this.#prefixed(0xcd, value, 2)
    else if (value <= 0xffff_ffff) this.#prefixed(0xce, value, 4)
    else {
      this.byte(0xcf)
      this.#room(8)
      this.#length = this.#bytes.writeBigUInt64BE(BigInt(value), this.#length)
    }
  }

  /** A bigint must have 64 bits at most. */
  integer(value: number | bigint): void {
    if (typeof value === 'number' && value >= 0) return this.unsigned(value)
    this.byte(value < 0 ? 0xd3 : 0xcf)
    this.#room(8)
    this.#length = this.#bytes.writeBigUInt64BE(BigInt.asUintN(64, BigInt(value)), this.#length)
  }

  float(value: number): void {
    this.byte(0xcb)
    this.#room(8)
    this.#length = this.#bytes.writeDoubleBE(value, this.#length)
  }

  raw(value: Uint8Array): void {
    this.#rawHead(value.length)
    this.append(value)
  }

  /** A byte string in the new form, which readers can distinguish from text. */
  binary(value: Uint8Array): void {
    const { length } = value
    if (length <= 0xff) this.#prefixed(0xc4, length, 1)
    else if (length <= 0xffff) this.#prefixed(0xc5, length, 2)
    else this.#prefixed(0xc6, length, 4)
    this.append(value)
  }

  text(value: string): void {
    const length = Buffer.byteLength(value)
    this.#rawHead(length)
    this.#room(length)
    this.#length += this.#bytes.write(value, this.#length)
  }

  array(length: number): void {
    if (length < 16) this.byte(0x90 | length)
    else if (length <= 0xffff) this.#prefixed(0xdc, length, 2)
    else this.#prefixed(0xdd, length, 4)
  }

  map(length: number): void {
    if (length < 16) this.byte(0x80 | length)
    else if (length <= 0xffff) this.#prefixed(0xde, length, 2)
    else this.#prefixed(0xdf, length, 4)
  }

  byte(value: number): void {
    this.#room(1)
    this.#bytes[this.#length++] = value
  }

  append(value: Uint8Array): void {
    this.#room(value.length)
    this.#bytes.set(value, this.#length)
    this.#length += value.length
  }

  /** Do not use the writer after this call. */
  finish(): Buffer {
    return this.#bytes.subarray(0, this.#length)
  }

  #rawHead(length: number): void {
    if (length < 32) this.byte(0xa0 | length)
    else if (length <= 0xffff) this.#prefixed(0xda, length, 2)
    else this.#prefixed(0xdb, length, 4)
  }

  #prefixed(tag: number, value: number, width: number): void {
    this.byte(tag)
    this.#room(width)
    this.#length = this.#bytes.writeUIntBE(value, this.#length, width)
  }

  #room(more: number): void {
    if (this.#length + more <= this.#bytes.length) return
    const larger = Buffer.allocUnsafe(Math.max(this.#bytes.length * 2, this.#length + more))
    this.#bytes.copy(larger, 0, 0, this.#length)
    this.#bytes = larger
  }
}
