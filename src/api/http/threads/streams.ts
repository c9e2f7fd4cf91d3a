/** Carries bodies of any length between two threads. The reader requests each chunk, so it sets the pace. */
import type { StreamMessage } from './messages.ts'

type Send = (message: StreamMessage, bytes?: Buffer) => void

interface Offered {
  readonly chunks: AsyncIterator<Buffer>
  readonly onEnd: (() => void) | undefined
}

interface Reading {
  next?: PromiseWithResolvers<Buffer | undefined>
}

const interrupted = 'the connection has closed'

export class Streams {
  readonly #send: Send
  readonly #offered = new Map<number, Offered>()
  readonly #reading = new Map<number, Reading>()

  constructor(send: Send) {
    this.#send = send
  }

  /** Keeps the stream until the other thread has read or dropped it. */
  offer(id: number, stream: AsyncIterable<Buffer>, onEnd?: () => void): void {
    this.#offered.set(id, { chunks: stream[Symbol.asyncIterator](), onEnd })
  }

  /** A caller that never starts reading the result must call `drop`. */
  read(id: number): AsyncGenerator<Buffer> {
    const reading: Reading = {}
    this.#reading.set(id, reading)
    return this.#chunks(id, reading)
  }

  /** A reader then fails, so that it does not mistake a partial body for a complete one. */
  drop(id: number): void {
    const reading = this.#reading.get(id)
    if (!reading) return
    this.#reading.delete(id)
    reading.next?.reject(new Error(interrupted))
    this.#send({ type: 'drop', id })
  }

  /** The other thread is gone. */
  close(): void {
    for (const id of this.#reading.keys()) this.drop(id)
    for (const id of this.#offered.keys()) this.#withdraw(id)
  }

  receive(message: StreamMessage, bytes: Buffer): void {
    const { id } = message
    if (message.type === 'pull') return void this.#pull(id)
    if (message.type === 'drop') return this.#withdraw(id)
    const next = this.#reading.get(id)?.next
    if (message.type === 'chunk') return next?.resolve(bytes)
    this.#reading.delete(id)
    if (message.type === 'broken') next?.reject(new Error(message.reason))
    else next?.resolve(undefined)
  }

  async *#chunks(id: number, reading: Reading): AsyncGenerator<Buffer> {
    try {
      while (this.#reading.has(id)) {
        reading.next = Promise.withResolvers()
        this.#send({ type: 'pull', id })
        const chunk = await reading.next.promise
        if (chunk === undefined) return
        yield chunk
      }
      throw new Error(interrupted)
    } finally {
      this.drop(id)
    }
  }

  async #pull(id: number): Promise<void> {
    const offered = this.#offered.get(id)
    if (!offered) return
    try {
      const { done, value } = await offered.chunks.next()
      if (!done) return this.#send({ type: 'chunk', id }, value)
      this.#send({ type: 'end', id })
    } catch (error) {
      this.#send({ type: 'broken', id, reason: error instanceof Error ? error.message : String(error) })
    }
    this.#withdraw(id)
  }

  #withdraw(id: number): void {
    const offered = this.#offered.get(id)
    if (!offered) return
    this.#offered.delete(id)
    offered.chunks.return?.().catch(() => {})
    offered.onEnd?.()
  }
}
