/** The server's side of a yamux connection. Callers open all streams. */
import type { Socket } from 'node:net'
import type { TurnQueue } from '../../base/steps.ts'
import type { MemoryPool } from '../../system/memory.ts'
import { encodeHead, flags, FrameReader, kinds, NotYamux, windowBytes, type Frame } from './frames.ts'
import { Stream, type StreamUser } from './stream.ts'

interface SessionParts {
  /** Called for each new stream. */
  readonly use: (stream: Stream) => StreamUser
  readonly streamsMax: number
  /** How many more streams all connections together may open, besides the first ones of each. */
  readonly room: { streams: number }
  readonly turns: TurnQueue
  readonly backlog: MemoryPool
  /** The connection broke a rule and is being closed. */
  readonly refuse: (reason: string) => void
}

const protocolError = 1
/** A connection can always open this many streams, regardless of the others. */
const ownStreams = 64
/** A longer chunk may contain thousands of frames, so it waits for its turn. */
const shortBytesMax = 4_096

export class Session {
  readonly #socket: Socket
  readonly #parts: SessionParts
  readonly #frames = new FrameReader()
  readonly #streams = new Map<number, Stream>()
  #isQueued = false

  constructor(socket: Socket, parts: SessionParts) {
    this.#socket = socket
    this.#parts = parts
    socket.on('data', (chunk: Buffer) => {
      if (chunk.length <= shortBytesMax) this.#read(chunk)
      else void this.#readInTurn(chunk)
    })
    socket.on('close', () => this.#end())
    socket.on('drain', () => this.#resume())
  }

  async #readInTurn(chunk: Buffer): Promise<void> {
    this.#isQueued = true
    this.#socket.pause()
    await this.#parts.turns.wait()
    this.#isQueued = false
    this.#read(chunk)
    if (!this.#socket.writableNeedDrain) this.#socket.resume()
  }

  #read(chunk: Buffer): void {
    try {
      // All replies to a chunk are sent together.
      this.#socket.cork()
      for (const frame of this.#frames.push(chunk)) this.#receive(frame)
    } catch (error) {
      if (!(error instanceof NotYamux)) throw error
      this.#fail(`it sent bytes that are not yamux: ${error.message}`)
    } finally {
      this.#socket.uncork()
    }
  }

  #receive(frame: Frame): void {
    if (!this.#socket.writable) return
    const { kind, stream: id, value } = frame
    if (kind === kinds.ping) {
      if (frame.flags & flags.open) this.#send({ kind, flags: flags.accept, stream: 0, value })
      return
    }
    if (kind === kinds.goAway) return
    if (frame.flags & flags.open) this.#open(id)
    const stream = this.#streams.get(id)
    // The stream was closed here, and the other side did not know that yet.
    if (!stream) return
    if (kind === kinds.window) stream.widen(value)
    else if (!stream.receive(frame.body)) return this.#fail(`it sent more than ${windowBytes} bytes ahead`)
    if (frame.flags & (flags.end | flags.reset)) this.#close(id, stream, frame.flags)
  }

  #open(id: number): void {
    if (id % 2 === 0 || this.#streams.has(id))
      return this.#fail(`it opened stream ${id} twice, or as a server`)
    const { streamsMax, room } = this.#parts
    const isExtra = this.#streams.size >= ownStreams
    if (this.#streams.size >= streamsMax || (isExtra && room.streams <= 0)) {
      return this.#send({ kind: kinds.window, flags: flags.reset, stream: id, value: 0 })
    }
    if (isExtra) room.streams--
    const stream = new Stream(this.#lineOf(id))
    this.#streams.set(id, stream)
    this.#send({ kind: kinds.window, flags: flags.accept, stream: id, value: 0 })
    stream.user = this.#parts.use(stream)
  }

  #lineOf(id: number): ConstructorParameters<typeof Stream>[0] {
    const socket = this.#socket
    return {
      backlog: this.#parts.backlog,
      get isReady() {
        return socket.writable && !socket.writableNeedDrain
      },
      send: (bytes, done) => {
        socket.cork()
        this.#send({ kind: kinds.data, flags: 0, stream: id, value: bytes.length })
        socket.write(bytes, done)
        socket.uncork()
      },
      grant: (value) => this.#send({ kind: kinds.window, flags: 0, stream: id, value }),
      reset: () => {
        const stream = this.#streams.get(id)
        if (!stream) return
        this.#send({ kind: kinds.window, flags: flags.reset, stream: id, value: 0 })
        this.#close(id, stream, flags.reset)
      },
    }
  }

  #close(id: number, stream: Stream, why: number): void {
    // Its user may have closed it because of the same frame.
    if (!this.#streams.delete(id)) return
    if (this.#streams.size >= ownStreams) this.#parts.room.streams++
    if (why & flags.end) this.#send({ kind: kinds.window, flags: flags.end, stream: id, value: 0 })
    stream.end()
  }

  #send(head: Omit<Frame, 'body'>): void {
    // A peer must not be able to make this side buffer replies by not reading them.
    if (this.#socket.writable && !this.#socket.write(encodeHead(head))) this.#socket.pause()
  }

  /** The caller reads again. */
  #resume(): void {
    if (!this.#isQueued) this.#socket.resume()
    for (const stream of this.#streams.values()) stream.resume()
  }

  #fail(reason: string): void {
    this.#send({ kind: kinds.goAway, flags: 0, stream: 0, value: protocolError })
    this.#parts.refuse(reason)
    this.#socket.destroySoon()
  }

  #end(): void {
    const streams = [...this.#streams.values()]
    this.#streams.clear()
    this.#parts.room.streams += Math.max(0, streams.length - ownStreams)
    for (const stream of streams) stream.end()
  }
}
