import type { MemoryPool } from '../system/memory.ts'

/** Collects the chunks of a request or reply. */
export class Body {
  readonly #bytesMax: number
  readonly #arriving: MemoryPool | undefined
  readonly #chunks: Buffer[] = []
  #bytes = 0

  constructor(bytesMax: number, arriving?: MemoryPool) {
    this.#bytesMax = bytesMax
    this.#arriving = arriving
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Returns false if the body is longer than allowed. */
  add(chunk: Buffer | undefined): boolean {
    if (!chunk) return true
    this.#bytes += chunk.length
    this.#arriving?.add(chunk.length)
    this.#chunks.push(chunk)
    return this.#bytes <= this.#bytesMax
  }

  /** Returns the whole body, without copying it if it came in one chunk. */
  join(): Buffer {
    const whole = this.#chunks.length === 1 ? (this.#chunks[0] as Buffer) : Buffer.concat(this.#chunks)
    this.drop()
    return whole
  }

  drop(): void {
    this.#arriving?.add(-this.#bytes)
    this.#bytes = 0
    this.#chunks.length = 0
  }
}
