import type { Frame } from '../../gen/proconsul/agent/v1/Frame.ts'
import type { Outbox } from './outbox.ts'

const chunkBytesMax = 65_536

/**
 * Sends a streamed body as far as the receiver's window allows, and no faster than the connection takes it.
 */
export class OutgoingBody {
  readonly #source: AsyncIterable<Buffer>
  readonly #send: (frame: Frame) => void
  readonly #outbox: Pick<Outbox, 'hasRoom'>
  readonly #onAbandoned: () => void
  #begun = false
  #stopped = false
  #allowedBytes = 0
  #wake = (): void => {}

  /** `onAbandoned` notifies a source that may be silent for a long time that its data is no longer needed. */
  constructor(
    source: AsyncIterable<Buffer>,
    send: (frame: Frame) => void,
    outbox: Pick<Outbox, 'hasRoom'>,
    onAbandoned: () => void,
  ) {
    this.#outbox = outbox
    this.#source = source
    this.#send = send
    this.#onAbandoned = onAbandoned
  }

  /** The source is not read before the first grant, so until then the request can go to another server. */
  grant(bytes: number): void {
    this.#allowedBytes += bytes
    this.#wake()
    if (this.#begun) return
    this.#begun = true
    void this.#run()
  }

  /** See `SendNow`. */
  sendNow(body: Buffer): boolean {
    if (this.#stopped || !this.#hasRoomFor(body)) return false
    this.#allowedBytes -= body.length
    this.#send({ body })
    return true
  }

  /** The receiver does not need the rest. */
  stop(): void {
    this.#stopped = true
    this.#wake()
    this.#onAbandoned()
  }

  readonly #onRoom = (): void => this.#wake()

  async #run(): Promise<void> {
    try {
      for await (const bytes of this.#source) {
        for (let at = 0; at < bytes.length; at += chunkBytesMax) {
          await this.#sendChunk(bytes.subarray(at, at + chunkBytesMax))
        }
        if (this.#stopped) return
      }
      this.#send({ end: true })
    } catch (error) {
      if (!this.#stopped) this.#send({ broken: error instanceof Error ? error.message : String(error) })
    }
  }

  async #sendChunk(body: Buffer): Promise<void> {
    while (!this.#stopped && !this.sendNow(body)) await new Promise<void>((resolve) => (this.#wake = resolve))
  }

  /**
   * The window alone is not enough: a host that hangs would make this agent queue a whole window for each of
   * its streams.
   */
  #hasRoomFor(body: Buffer): boolean {
    return this.#allowedBytes >= body.length && this.#outbox.hasRoom(this.#onRoom)
  }
}
