/** Joins that wait together share one encoded state, so a burst costs less per join. None gets a state from before it connected. */
type Encode = (join: boolean) => Buffer

/** A shorter state is cheap, and a fresh one lets members that start together see each other. */
const sharedBytesMin = 64 * 1_024

export class SharedAnswers {
  readonly #encode: Encode
  /** Held by the connections that have arrived since the last encoding. */
  #next: { state?: Buffer } = {}

  constructor(encode: Encode) {
    this.#encode = encode
  }

  /** Call when a connection arrives. */
  reserve(): Encode {
    const batch = this.#next
    return (join) => {
      if (join && batch.state) return batch.state
      const state = this.#encode(join)
      if (join && state.length >= sharedBytesMin) {
        batch.state = state
        this.#next = {}
      }
      return state
    }
  }
}
