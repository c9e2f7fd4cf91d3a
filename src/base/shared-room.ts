/** Memory that growing jobs share. When it is full, only the oldest job continues, so that one of them always ends. */
export class SharedRoom {
  readonly #bytesMax: number
  /** Oldest first. */
  readonly #held = new Map<object, number>()
  #bytes = 0
  #released = Promise.withResolvers<void>()

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** The job now holds `bytes` in all. Resolves when it may take more. */
  async grow(job: object, bytes: number): Promise<void> {
    this.#bytes += bytes - (this.#held.get(job) ?? 0)
    this.#held.set(job, bytes)
    while (this.#bytes > this.#bytesMax && this.#held.keys().next().value !== job)
      await this.#released.promise
  }

  release(job: object): void {
    const bytes = this.#held.get(job)
    if (bytes === undefined) return
    this.#held.delete(job)
    this.#bytes -= bytes
    this.#released.resolve()
    this.#released = Promise.withResolvers()
  }
}
