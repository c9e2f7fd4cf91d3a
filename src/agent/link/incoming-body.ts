import { failure } from '../../base/failure.ts'
import type { BodyStream } from '../../ports/request.ts'

/** How far the sender may be ahead of the reader. */
const windowBytesMax = 4_194_304
const windowBytesMin = 262_144
/** Concurrent bodies of a connection share this, so that slow readers do not fill the memory. */
const windowsBytes = 8_388_608

interface Sender {
  /** Allows the sender to send this many more bytes. */
  grant(bytes: number): void
  /** Tells the sender that the rest of the body will not be read. */
  giveUp(): void
}

/** A streamed body that is being received. The sender waits until it is read. */
export class IncomingBody implements BodyStream {
  isSpent = false
  readonly #sender: Sender
  readonly #windowBytes: number
  readonly #chunks: Buffer[] = []
  #bytes = 0
  /** Bytes read since the last grant. */
  #read = 0
  #end: 'complete' | Error | undefined
  #notice = (): void => {}

  /** `bodies`: how many are being received on the connection, including this one. */
  constructor(sender: Sender, bodies: number) {
    this.#sender = sender
    this.#windowBytes = Math.min(windowBytesMax, Math.max(windowBytesMin, Math.floor(windowsBytes / bodies)))
  }

  add(chunk: Buffer): void {
    this.#chunks.push(chunk)
    this.#bytes += chunk.length
    if (this.#bytes > this.#windowBytes)
      this.end(failure('link.busy', { reason: 'a streamed body exceeded its window' }))
    this.#notice()
  }

  /** The body is complete, or the rest will not arrive. */
  end(how: 'complete' | Error): void {
    this.#end ??= how
    this.#notice()
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Buffer> {
    this.isSpent = true
    this.#sender.grant(this.#windowBytes)
    try {
      for (;;) {
        const chunk = this.#chunks.shift()
        if (chunk) {
          this.#grantAgain(chunk.length)
          yield chunk
        } else if (this.#end) break
        else await new Promise<void>((resolve) => (this.#notice = resolve))
      }
      if (this.#end instanceof Error) throw this.#end
    } finally {
      if (!this.#end) this.#sender.giveUp()
    }
  }

  #grantAgain(bytes: number): void {
    this.#bytes -= bytes
    this.#read += bytes
    if (this.#end || this.#read < this.#windowBytes / 2) return
    this.#sender.grant(this.#read)
    this.#read = 0
  }
}
