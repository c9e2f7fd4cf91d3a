/** Calls a server as Consul's client agents do: byte 4, yamux, msgpack. */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { Malformed } from '../../src/formats/msgpack/malformed.ts'
import { Reader } from '../../src/formats/msgpack/reader.ts'
import { encodeHead, flags, FrameReader, kinds, type Frame } from '../../src/consul-rpc/yamux/frames.ts'
import {
  encodeValues,
  plain,
  readValue,
  textOf,
  type Fields,
  type Value,
} from '../../src/formats/msgpack/value.ts'

export interface Reply {
  readonly error: string
  /** With text for all bytes. */
  readonly result: unknown
}

export class Caller {
  readonly socket: Socket
  readonly frames: Frame[] = []
  readonly #reader = new FrameReader()
  #lastStream = -1
  #waiting: (() => void)[] = []

  /** Opens a connection, unless there is one. */
  constructor(where: string | Socket) {
    this.socket = typeof where === 'string' ? connect(8300, where) : where
    this.socket.on('error', () => {})
    this.socket.on('data', (chunk: Buffer) => {
      this.frames.push(...this.#reader.push(chunk))
      this.#notice()
    })
    this.socket.on('close', () => this.#notice())
    this.socket.write(Buffer.of(4))
  }

  #notice(): void {
    for (const look of this.#waiting.splice(0)) look()
  }

  send(kind: number, set: number, stream: number, value: number, body: Buffer = Buffer.alloc(0)): void {
    this.socket.write(Buffer.concat([encodeHead({ kind, flags: set, stream, value }), body]))
  }

  /** Returns its number. */
  openStream(): number {
    this.#lastStream += 2
    this.send(kinds.window, flags.open, this.#lastStream, 0)
    return this.#lastStream
  }

  data(stream: number, body: Buffer): void {
    this.send(kinds.data, 0, stream, body.length, body)
  }

  /** Opens a stream for this call. */
  async call(method: string, args: object = {}): Promise<Reply> {
    const stream = this.openStream()
    this.data(stream, encodeValues({ ServiceMethod: method, Seq: 7 }, args))
    return this.reply(stream)
  }

  async reply(stream: number): Promise<Reply> {
    const [head, result] = await this.until(() => valuesIn(this.bytesOf(stream)))
    return { error: textOf((head as Fields)['Error']), result: plain(result) }
  }

  bytesOf(stream: number): Buffer {
    return Buffer.concat(
      this.frames
        .filter((frame) => frame.stream === stream && frame.kind === kinds.data)
        .map(({ body }) => body),
    )
  }

  /** Resolves with what `look` finds in the frames received so far. Rejects if the connection is closed before. */
  async until<T>(look: () => T | undefined): Promise<T> {
    for (;;) {
      const found = look()
      if (found !== undefined) return found
      if (this.socket.closed) throw new Error('the connection was closed')
      await new Promise<void>((resolve) => this.#waiting.push(resolve))
    }
  }

  async closed(): Promise<void> {
    if (!this.socket.closed) await once(this.socket, 'close')
  }
}

/** The head and the result of a reply, if both are complete. */
function valuesIn(bytes: Buffer): [Value, Value] | undefined {
  const reader = new Reader(bytes)
  try {
    return [readValue(reader), readValue(reader)]
  } catch (error) {
    if (error instanceof Malformed) return undefined
    throw error
  }
}
