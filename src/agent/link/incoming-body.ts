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
  /** Reading has begun, so the body can no longer be sent to another server from its start. */
  isSpent = false
  readonly #sender: Sender
  readonly #windowBytes: number
  readonly #chunks: Buffer[] = []
  #bytes = 0
  /** Bytes read since the last grant. */
  #read = 0
  #end: 'complete' | Error | undefined
  #wake = (): void => {}

  /** `bodies`: how many are being received on the connection, including this one. */
  constructor(sender: Sender, bodies: number) {
    this.#sender = sender
    this.#windowBytes = Math.min(windowBytesMax, Math.max(windowBytesMin, Math.floor(windowsBytes / bodies)))
  }

  add(chunk: Buffer): void {
    // A sender that has exceeded its window may keep sending.
    if (this.#end) return
    this.#chunks.push(chunk)
    this.#bytes += chunk.length
    // Only a faulty sender exceeds what it was granted. It must not fill this agent's memory.
    if (this.#bytes > this.#windowBytes)
      this.end(failure('link.busy', { reason: 'a streamed body exceeded its window' }))
    this.#wake()
  }

  /** The body is complete, or the rest will not arrive. */
  end(how: 'complete' | Error): void {
    // The first end counts: a body that has exceeded its window must not become complete.
    this.#end ??= how
    this.#wake()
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
        else await new Promise<void>((resolve) => (this.#wake = resolve))
      }
      if (this.#end instanceof Error) throw this.#end
    } finally {
      // The reader has stopped early. The sender would otherwise wait for its next grant forever.
      if (!this.#end) this.#sender.giveUp()
    }
  }

  /** Grants half a window at a time, which keeps the sender busy without a frame for each chunk. */
  #grantAgain(bytes: number): void {
    this.#bytes -= bytes
    this.#read += bytes
    if (this.#end || this.#read < this.#windowBytes / 2) return
    this.#sender.grant(this.#read)
    this.#read = 0
  }
}
