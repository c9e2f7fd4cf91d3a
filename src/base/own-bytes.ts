/**
 * Returns the same bytes for long-term storage. A slice keeps its whole block of memory alive, such as a batch of log entries or, in an
 * application that embeds an agent, Node's pool of short buffers. Buffers that fill most of their block are returned unchanged, and
 * others are copied, so memory use is at most twice the sum of the lengths. `Buffer.from` would copy into the pool again: when keys are
 * overwritten at random, it grows to six times the size of the live values.
 */
export function ownBytes(bytes: Buffer): Buffer {
  if (bytes.length * 2 >= bytes.buffer.byteLength) return bytes
  const own = Buffer.allocUnsafeSlow(bytes.length)
  own.set(bytes)
  return own
}

const blockBytes = 65_536

/**
 * Like `ownBytes`, for thousands of short buffers that are released in FIFO order: they share blocks only with each other. A copy takes
 * 0.1 µs, compared with over 2 µs for `ownBytes`.
 */
export class OwnBlocks {
  #block: Buffer = Buffer.alloc(0)
  #used = 0

  keep(bytes: Buffer): Buffer {
    const { length } = bytes
    if (length * 8 > blockBytes || length * 2 >= bytes.buffer.byteLength) return ownBytes(bytes)
    if (this.#used + length > this.#block.length) {
      this.#block = Buffer.allocUnsafeSlow(blockBytes)
      this.#used = 0
    }
    const own = this.#block.subarray(this.#used, this.#used + length)
    own.set(bytes)
    this.#used += length
    return own
  }
}
