import type { MemoryPool } from '../../system/memory.ts'
import { windowBytes } from './frames.ts'

/** What a stream does with its connection. */
interface Line {
  /** False: nothing can be sent until `resume` is called. */
  readonly isReady: boolean
  readonly backlog: MemoryPool
  /** Calls `done` when the connection no longer needs the bytes. */
  send(bytes: Buffer, done: () => void): void
  grant(bytes: number): void
  reset(): void
}

/** Receives what arrives on a stream. */
export interface StreamUser {
  /** `consumed` must be called when the bytes are no longer needed. */
  data(bytes: Buffer): void
  /** The caller has closed the stream, or the connection is lost. */
  end(): void
}

/** One of the byte streams of a connection. */
export class Stream {
  readonly #line: Line
  readonly #unsent: Buffer[] = []
  /** How many bytes the other side accepts. */
  #window = windowBytes
  /** How many bytes the other side may send. */
  #granted = windowBytes
  #consumed = 0
  #onSent: (() => void) | undefined
  user: StreamUser | undefined

  constructor(line: Line) {
    this.#line = line
  }

  write(bytes: Buffer): void {
    this.#unsent.push(bytes)
    this.#line.backlog.add(bytes.length)
    this.resume()
  }

  /** Resolves when the connection has accepted everything that was written, or the stream ends. Undefined if nothing is pending. */
  untilSent(): Promise<void> | undefined {
    return this.#unsent.length === 0 ? undefined : new Promise((resolve) => (this.#onSent = resolve))
  }

  /** The send backlog of the whole connection. */
  get backlog(): MemoryPool {
    return this.#line.backlog
  }

  /** Closes the stream in both directions. */
  reset(): void {
    this.#line.reset()
  }

  /** Lets the other side send this many more bytes. */
  consumed(bytes: number): void {
    this.#consumed += bytes
    if (this.#consumed < windowBytes / 2) return
    this.#granted += this.#consumed
    this.#line.grant(this.#consumed)
    this.#consumed = 0
  }

  /** Returns false if the other side has sent more than it may. */
  receive(bytes: Buffer): boolean {
    this.#granted -= bytes.length
    if (this.#granted < 0) return false
    this.user?.data(bytes)
    return true
  }

  /** Nothing more is sent or received. */
  end(): void {
    for (const { length } of this.#unsent.splice(0)) this.#line.backlog.add(-length)
    this.user?.end()
    this.#onSent?.()
  }

  widen(bytes: number): void {
    this.#window += bytes
    this.resume()
  }

  /** Sends as much as the window allows. */
  resume(): void {
    while (this.#unsent.length > 0 && this.#window > 0 && this.#line.isReady) {
      const [next] = this.#unsent as [Buffer]
      const part = next.subarray(0, this.#window)
      if (part.length === next.length) this.#unsent.shift()
      else this.#unsent[0] = next.subarray(part.length)
      this.#window -= part.length
      this.#line.send(part, () => this.#line.backlog.add(-part.length))
    }
    if (this.#unsent.length > 0) return
    this.#onSent?.()
    this.#onSent = undefined
  }
}
