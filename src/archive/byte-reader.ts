/** Reads exact numbers of bytes from chunks of any length. Throws `unexpected EOF` if there are fewer. */
export class ByteReader {
  readonly #chunks: AsyncIterator<Buffer>
  #rest: Buffer = Buffer.alloc(0)

  constructor(chunks: AsyncIterable<Buffer>) {
    this.#chunks = chunks[Symbol.asyncIterator]()
  }

  async read(bytes: number): Promise<Buffer> {
    const parts: Buffer[] = []
    for await (const part of this.stream(bytes)) parts.push(part)
    return parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts)
  }

  async *stream(bytes: number): AsyncGenerator<Buffer> {
    for (let missing = bytes; missing > 0;) {
      if (this.#rest.length === 0) await this.#next()
      const part = this.#rest.subarray(0, missing)
      this.#rest = this.#rest.subarray(part.length)
      missing -= part.length
      yield part
    }
  }

  /** Reads to the end, so that the source can report that it is incomplete. */
  async finish(bytesMax: number): Promise<void> {
    for (let bytes = this.#rest.length; bytes <= bytesMax;) {
      const next = await this.#chunks.next()
      if (next.done) return
      bytes += next.value.length
    }
    throw new Error('unexpected data after the last file')
  }

  /** Closes the source. */
  async close(): Promise<void> {
    await this.#chunks.return?.()
  }

  async #next(): Promise<void> {
    const next = await this.#chunks.next()
    if (next.done) throw new Error('unexpected EOF')
    this.#rest = next.value
  }
}
