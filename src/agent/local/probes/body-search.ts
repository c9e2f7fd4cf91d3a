/** A check reads no more of a body than this, so that an endless one costs little. */
export const searchBytesMax = 1_048_576

/** Searches a body for a text while its chunks arrive. It keeps only the bytes in which a match may have begun. */
export class BodySearch {
  readonly #text: string
  readonly #wanted: Buffer
  #overlap: Buffer = Buffer.alloc(0)
  #leftBytes = searchBytesMax
  #isFound = false

  constructor(text: string) {
    this.#text = text
    this.#wanted = Buffer.from(text)
  }

  /** Further chunks cannot change the result. */
  get isOver(): boolean {
    return this.#isFound || this.#leftBytes <= 0
  }

  add(chunk: Buffer): void {
    if (this.isOver) return
    const bytes = Buffer.concat([this.#overlap, chunk.subarray(0, this.#leftBytes)])
    this.#leftBytes -= chunk.length
    this.#isFound = bytes.includes(this.#wanted)
    this.#overlap = bytes.subarray(Math.max(0, bytes.length - this.#wanted.length + 1))
  }

  /** Returns why the check fails, or undefined if the body contains the text. */
  fault(isComplete: boolean): string | undefined {
    if (this.#isFound) return undefined
    const text = JSON.stringify(this.#text)
    if (this.#leftBytes <= 0) return `the first ${searchBytesMax} bytes of the body do not contain ${text}`
    return isComplete
      ? `the body does not contain ${text}`
      : `the body was interrupted before it contained ${text}`
  }
}
