import type { BodyStream } from './request.ts'

/** Enough for the archives of most clusters, which are compressed. */
export const keptBytesMax = 67_108_864

/**
 * A body that arrives once and can be replayed, to send the request to another agent. Once more than `keptBytesMax` has been read,
 * nothing is buffered any more, and only the current reader can continue.
 */
export class RepeatableBody implements BodyStream {
  isSpent = false
  readonly #source: AsyncIterator<Buffer>
  readonly #keptBytesMax: number
  readonly #kept: Buffer[] = []
  #bytes = 0
  #readers = 0
  /** Shared, because an earlier reader may still wait for the chunk that the current one needs. */
  #next: Promise<boolean> | undefined

  constructor(source: AsyncIterator<Buffer>, keptBytesMax: number) {
    this.#source = source
    this.#keptBytesMax = keptBytesMax
  }

  /** An earlier reader fails, so that it does not mistake a partial body for a complete one. */
  async *[Symbol.asyncIterator](): AsyncGenerator<Buffer> {
    const reader = ++this.#readers
    for (let at = 0; ;) {
      const chunk = this.#kept[at]
      if (chunk === undefined) {
        const hasMore = await (this.#next ??= this.#read())
        if (reader !== this.#readers) throw new Error('the body is being read again from its start')
        if (!hasMore) return
        continue
      }
      if (this.isSpent) {
        this.#kept.splice(0, at + 1)
        at = 0
      } else at += 1
      yield chunk
    }
  }

  /** Returns false at the end. Later readers get the same result, or the same error. */
  async #read(): Promise<boolean> {
    const { done, value } = await this.#source.next()
    if (done) return false
    this.#next = undefined
    this.#kept.push(value)
    this.#bytes += value.length
    this.isSpent = this.#bytes > this.#keptBytesMax
    return true
  }
}
