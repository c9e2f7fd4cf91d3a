import { failure } from '../../base/failure.ts'
import type { Frame, Frame__Output } from '../../gen/proconsul/agent/v1/Frame.ts'
import type { BodyStream, SendNow } from '../../ports/request.ts'
import { IncomingBody } from './incoming-body.ts'
import { OutgoingBody } from './outgoing-body.ts'
import type { Outbox } from './outbox.ts'

/** The streamed bodies in transit between two agents. Each request has at most one in each direction. */
export class StreamedBodies {
  readonly #outbox: Outbox
  readonly #incoming = new Map<number, IncomingBody>()
  readonly #outgoing = new Map<number, OutgoingBody>()

  constructor(outbox: Outbox) {
    this.#outbox = outbox
  }

  /** How many bodies are being received. */
  get incoming(): number {
    return this.#incoming.size
  }

  /** Call after the head was sent. `onAbandoned` is called if the receiver does not need the whole body. */
  send(id: number, source: AsyncIterable<Buffer>, onAbandoned = (): void => {}): SendNow {
    const sendOn = (frame: Frame): void => {
      // The only frame without a body is the last one: `end` or `broken`.
      if (!frame.body) this.#outgoing.delete(id)
      this.#outbox.add({ id, ...frame })
    }
    const body = new OutgoingBody(source, sendOn, this.#outbox, onAbandoned)
    this.#outgoing.set(id, body)
    return (chunk) => body.sendNow(chunk)
  }

  /** Call after the head arrived. `giveUp` is called if the body is not read to its end. */
  expect(id: number, giveUp: () => void): BodyStream {
    const body = new IncomingBody(
      {
        grant: (bytes) => this.#outbox.add({ id, grant: bytes }),
        giveUp: () => {
          this.#incoming.delete(id)
          giveUp()
        },
      },
      this.#incoming.size + 1,
    )
    this.#incoming.set(id, body)
    return body
  }

  /** False if the frame has another purpose. */
  receive({ id = 0, body, end, grant, broken }: Frame__Output): boolean {
    if (grant) this.#outgoing.get(id)?.grant(grant)
    const incoming = this.#incoming.get(id)
    // A grant is consumed here even if its body is gone. Any other frame belongs to a plain request or reply.
    if (!incoming) return Boolean(grant)
    if (body) incoming.add(body)
    if (end) this.finish(id, 'complete')
    if (broken) this.finish(id, failure('api.failed', { reason: broken }))
    return true
  }

  /** `how` tells the reader whether the body is complete. */
  finish(id: number, how: 'complete' | Error): void {
    this.#incoming.get(id)?.end(how)
    this.#incoming.delete(id)
  }

  /**
   * Ends the reader of a body whose request is over. Most requests have no such body, and should not pay for
   * creating an error.
   */
  cancel(id: number): void {
    if (this.#incoming.has(id)) this.finish(id, failure('api.cancelled'))
  }

  /** The receiver does not need the rest. */
  stopSending(id: number): void {
    this.#outgoing.get(id)?.stop()
    this.#outgoing.delete(id)
  }

  /** The stream is closed. */
  stopAll(error: Error): void {
    for (const id of this.#outgoing.keys()) this.stopSending(id)
    for (const id of this.#incoming.keys()) this.finish(id, error)
  }
}
