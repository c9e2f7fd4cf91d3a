import { hash } from 'node:crypto'

/** The generator sfc32. Its state has 128 bits, so the sequences of two processes never overlap and no UUID repeats. */
export class Random {
  readonly #state = new Int32Array(4)

  constructor(seed: string) {
    new Uint8Array(this.#state.buffer).set(hash('md5', seed, 'buffer'))
  }

  /** At least 0 and below 1. */
  next(): number {
    return (this.#word() >>> 0) / 2 ** 32
  }

  below(limit: number): number {
    return Math.floor(this.next() * limit)
  }

  fill(bytes: Uint8Array): void {
    let word = 0
    for (let at = 0; at < bytes.length; at++) {
      word = at % 4 === 0 ? this.#word() : word >>> 8
      bytes[at] = word
    }
  }

  #word(): number {
    const state = this.#state
    const a = state[0] as number
    const b = state[1] as number
    const c = state[2] as number
    const counter = state[3] as number
    const word = (a + b + counter) | 0
    state[0] = b ^ (b >>> 9)
    state[1] = c + (c << 3)
    state[2] = ((c << 21) | (c >>> 11)) + word
    state[3] = counter + 1
    return word
  }
}
