import type { Frame } from '../../gen/proconsul/agent/v1/Frame.ts'
import type { Frames } from '../../gen/proconsul/agent/v1/Frames.ts'

const chunkBytesMax = 65_536
/** Size at which a message is sent. Small, so that new frames do not wait long. */
const messageBytes = 131_072
/** Overhead counted for each frame, so that a message holds at most about 500 frames. */
const frameBytes = 256

export interface Sink {
  /**
   * Returns false if the caller must wait for `drain`. `written` is called when gRPC has accepted the
   * message.
   */
  write(frames: Frames, written?: () => void): boolean
  once(event: 'drain', run: () => void): unknown
}

interface LongBody {
  readonly id: number
  readonly bytes: Buffer
  sent: number
}

/**
 * The send queue of a stream. All frames of one turn of the event loop go out as one gRPC message, because
 * the cost is per message. Long bodies are sent in chunks, in turn, after all small frames.
 */
export class Outbox {
  readonly #sink: Sink
  #ready: Frame[] = []
  #bodies: LongBody[] = []
  /** False until the stream opens, and whenever gRPC's buffer is full. `open` then resumes sending. */
  #open = false
  #scheduled = false
  #queuedBytes = 0
  readonly #whenOpen = new Set<() => void>()
  #whenEmpty: (() => void) | undefined

  /** Nothing is sent before `open`. */
  constructor(sink: Sink) {
    this.#sink = sink
  }

  get queuedBytes(): number {
    return this.#queuedBytes
  }

  open(): void {
    this.#open = true
    this.#flush()
    // The queued frames may have filled the connection again.
    if (!this.#open) return
    const waiting = [...this.#whenOpen]
    this.#whenOpen.clear()
    for (const run of waiting) run()
  }

  /** Whether the connection accepts more data now. If not, `run` is called once when it does. */
  hasRoom(run: () => void): boolean {
    if (!this.#open) this.#whenOpen.add(run)
    return this.#open
  }

  /** Adds a frame that is complete, such as a cancellation. */
  add(frame: Frame): void {
    this.#ready.push(frame)
    this.#queuedBytes += sizeOf(frame)
    this.#schedule()
  }

  /** Adds the first frame of a request or reply, with its whole body. */
  addWithBody(id: number, frame: Frame, bytes: Buffer): void {
    frame.id = id
    if (bytes.length <= chunkBytesMax) {
      frame.body = bytes
      frame.end = true
    } else {
      this.#bodies.push({ id, bytes, sent: 0 })
      this.#queuedBytes += bytes.length
    }
    this.add(frame)
  }

  /** Drops the rest of a long body. */
  drop(id: number): void {
    const place = this.#bodies.findIndex((body) => body.id === id)
    if (place < 0) return
    const [body] = this.#bodies.splice(place, 1) as [LongBody]
    this.#queuedBytes -= body.bytes.length - body.sent
  }

  /** Resolves when everything added so far has left this process. */
  flushed(): Promise<void> {
    return new Promise((resolve) => {
      // Messages leave in order, so the callback of an empty one covers all before it.
      this.#whenEmpty = () => this.#sink.write({}, resolve)
      this.#schedule()
    })
  }

  #schedule(): void {
    if (this.#scheduled || !this.#open) return
    this.#scheduled = true
    setImmediate(this.#flush)
  }

  readonly #flush = (): void => {
    this.#scheduled = false
    while (this.#open && this.#ready.length + this.#bodies.length > 0) {
      if (this.#sink.write({ frames: this.#take() })) continue
      this.#open = false
      this.#sink.once('drain', () => this.open())
    }
    // The connection is full, and `flushed` must wait for the rest.
    if (this.#ready.length + this.#bodies.length > 0) return
    this.#whenEmpty?.()
    this.#whenEmpty = undefined
  }

  /**
   * Returns the frames of the next message. Bodies follow when all heads, including their own, have been
   * sent.
   */
  #take(): Frame[] {
    let bytes = 0
    let count = 0
    while (count < this.#ready.length && bytes < messageBytes) bytes += sizeOf(this.#ready[count++] as Frame)
    const frames = this.#ready.splice(0, count)
    this.#queuedBytes -= bytes
    while (this.#bodies.length > 0 && bytes < messageBytes) {
      const chunk = this.#nextChunk()
      bytes += chunkBytesMax
      frames.push(chunk)
    }
    return frames
  }

  #nextChunk(): Frame {
    const body = this.#bodies.shift() as LongBody
    const chunk = body.bytes.subarray(body.sent, body.sent + chunkBytesMax)
    body.sent += chunk.length
    this.#queuedBytes -= chunk.length
    const end = body.sent === body.bytes.length
    if (!end) this.#bodies.push(body)
    return { id: body.id, body: chunk, end }
  }
}

/** Counts the URL and headers of a request too. Many long ones would make a message too large to accept. */
function sizeOf({ body, request }: Frame): number {
  let bytes = frameBytes + (body?.length ?? 0)
  if (!request) return bytes
  const { path = '', query = '', headers = {} } = request
  for (const name in headers) bytes += (headers[name] as string).length
  return bytes + path.length + query.length
}
