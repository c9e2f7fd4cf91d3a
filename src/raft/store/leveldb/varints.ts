/**
 * Reads LevelDB's variable-length integers: seven bits per byte, lowest
 * bits first. Past the end, every number is 0.
 */
export class Varints {
  readonly #bytes: Buffer
  #at = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  get atEnd(): boolean {
    return this.#at >= this.#bytes.length
  }

  next(): number {
    let value = 0
    for (let scale = 1; ; scale *= 128) {
      const byte = this.#bytes[this.#at++] ?? 0
      value += (byte % 128) * scale
      if (byte < 128) return value
    }
  }

  skip(bytes: number): void {
    this.#at += bytes
  }
}
