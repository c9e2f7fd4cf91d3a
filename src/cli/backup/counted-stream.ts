import type { Bytes } from '../../archive/encryption.ts'

/** Passes a stream on and counts its bytes. The source stays open when the reader of `stream` gives up. */
export class CountedStream {
  readonly stream: Bytes
  readonly #source: ReadableStreamDefaultReader<Uint8Array>
  #bytes = 0

  constructor(source: Bytes) {
    this.#source = source.getReader()
    this.stream = new ReadableStream<Uint8Array>({
      pull: async (controller) => {
        const chunk = await this.#next()
        if (chunk) controller.enqueue(chunk)
        else controller.close()
      },
    })
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Reads the rest. Rejects if the source fails, or has failed before. */
  async drain(): Promise<void> {
    while (await this.#next());
  }

  cancel(): Promise<void> {
    return this.#source.cancel().catch(() => {})
  }

  async #next(): Promise<Uint8Array | undefined> {
    const { value } = await this.#source.read()
    this.#bytes += value?.length ?? 0
    return value
  }
}
