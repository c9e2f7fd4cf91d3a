/**
 * On a slow link, an upload takes seconds, and the agent's probe waits behind it. If the server sent nothing
 * meanwhile, the agent would take it for silent, and start a second copy of the upload on the same link. So
 * a server that is receiving data sends an empty message now and then.
 */
import type { Sink } from './outbox.ts'

const intervalMs = 100
/** A smaller request is complete at once, and a probe behind it is not delayed. */
const receivedBytesMin = 4_096

export class AcknowledgingSink implements Sink {
  readonly #sink: Sink
  #wroteAtMs = -Infinity
  /** Since the last write. Any message is a sign of life, so it makes an acknowledgement needless. */
  #receivedBytes = 0
  /** An agent that does not read must not make acknowledgements pile up. */
  #isAcknowledging = false

  constructor(sink: Sink) {
    this.#sink = sink
  }

  readonly once: Sink['once'] = (event, run) => this.#sink.once(event, run)

  readonly write: Sink['write'] = (frames, written) => {
    this.#wroteAtMs = performance.now()
    this.#receivedBytes = 0
    return this.#sink.write(frames, written)
  }

  noteReceived(bytes: number): void {
    this.#receivedBytes += bytes
    const isDue = this.#receivedBytes >= receivedBytesMin && performance.now() - this.#wroteAtMs >= intervalMs
    if (!isDue || this.#isAcknowledging) return
    this.#isAcknowledging = true
    this.write({}, () => (this.#isAcknowledging = false))
  }
}
