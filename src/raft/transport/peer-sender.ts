import { exponentialBackoff } from '../../base/backoff.ts'
import type { Message } from '../core/types.ts'
import type { Frame } from '../../gen/proconsul/raft/v1/Frame.ts'
import { encodeFrame } from './codec.ts'
import { splitByUrgency } from './lanes.ts'
import { OutgoingStream, type SecuredTarget, type StreamEvents } from '../../rpc/outgoing-stream.ts'
import { raftService } from './service.ts'

/**
 * More than all appends that can be in flight to one peer. A peer with so much waiting has stopped reading.
 */
const queueBytesMax = 33_554_432
const openTimeoutMs = 5_000
const retryDelayMs = exponentialBackoff({ min: 50, max: 1_000 })

/** Marks the second stream, for urgent messages. */
export const urgentLane = { lane: 'urgent' } as const

interface PeerSenderParts {
  /** Returns the metadata of a new stream, which identifies both ends. See raft.proto. */
  readonly metadata: () => Readonly<Record<string, string>>
  /** Called for each new stream, because a server may return with another address. */
  readonly target: () => SecuredTarget
  /** Messages were lost: either in flight on a stream that broke, or dropped because there was none. */
  readonly onLost: (reason: string) => void
}

type Stream = OutgoingStream<Frame, unknown>

/**
 * Sends messages to one peer. After a stream broke and a short delay, the next message opens a new one.
 * Urgent messages have a second stream, and both end together.
 */
export class PeerSender {
  readonly #parts: PeerSenderParts
  #stream: Stream | undefined
  #urgent: Stream | undefined
  #isUrgentOpen = false
  #queuedBytes = 0
  #failures = 0
  #retryAtMs = 0
  #dropped = false

  constructor(parts: PeerSenderParts) {
    this.#parts = parts
  }

  send(messages: readonly Message[]): void {
    if (!this.#stream && performance.now() < this.#retryAtMs) {
      this.#dropped = true
      return
    }
    const stream = (this.#stream ??= this.#open())
    // A frame is handled only once it has arrived completely, so
    // urgent messages never share one with appends.
    const { urgent, others } = splitByUrgency(messages)
    this.#write(this.#isUrgentOpen ? (this.#urgent as Stream) : stream, urgent)
    this.#write(stream, others)
    if (this.#queuedBytes > queueBytesMax) {
      this.#lose(`it stopped reading, and ${this.#queuedBytes} bytes are waiting`)
    }
  }

  close(): void {
    this.#stream?.close()
    this.#urgent?.close()
  }

  #write(stream: Stream, messages: readonly Message[]): void {
    if (messages.length === 0) return
    const frame = encodeFrame(messages)
    const bytes = frame.messages.length
    this.#queuedBytes += bytes
    stream.write(frame, () => {
      if (stream === this.#stream || stream === this.#urgent) this.#queuedBytes -= bytes
    })
  }

  #open(): Stream {
    return this.#exchange(this.#parts.metadata(), {
      onOpen: () => this.#opened(),
      onMessage: () => {},
      onEnd: (reason) => this.#lose(reason),
    })
  }

  #exchange(metadata: Readonly<Record<string, string>>, events: StreamEvents<unknown>): Stream {
    const target = { ...this.#parts.target(), method: raftService.Exchange, metadata, openTimeoutMs }
    return new OutgoingStream<Frame, unknown>(target, events)
  }

  #opened(): void {
    this.#failures = 0
    this.#openUrgent()
    if (!this.#dropped) return
    this.#dropped = false
    this.#parts.onLost('messages were dropped while the peer was unreachable')
  }

  /** Until this stream is open, or if it never opens, the first stream carries everything. */
  #openUrgent(): void {
    this.#urgent = this.#exchange(
      { ...this.#parts.metadata(), ...urgentLane },
      {
        onOpen: () => (this.#isUrgentOpen = true),
        onMessage: () => {},
        onEnd: (reason) => {
          if (this.#isUrgentOpen) this.#lose(reason)
          else this.#urgent = undefined
        },
      },
    )
  }

  #lose(reason: string): void {
    this.close()
    this.#stream = this.#urgent = undefined
    this.#isUrgentOpen = false
    this.#queuedBytes = 0
    this.#retryAtMs = performance.now() + retryDelayMs(++this.#failures)
    this.#parts.onLost(reason)
  }
}
