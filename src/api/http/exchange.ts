/** An HTTP request and its response, independent of the HTTP version. */
import type { IncomingHttpHeaders } from 'node:http'
import type { Readable, Writable } from 'node:stream'
import type { Cancellation } from '../../base/cancellation.ts'
import { memory } from '../../system/memory.ts'
import type { ApiReply, Caller } from '../../ports/request.ts'

/** `long`: a blocking query or an endless stream. */
export type Kind = 'read' | 'write' | 'long'

export interface PendingRequest {
  readonly cancellation: Cancellation
  /** See `ApiRequest`. Only writes need one. */
  readonly hangUp: Cancellation | undefined
  kind: Kind
}

/** Response headers as a flat list: name, value, name, value, … */
export type Head = string[]

/** The destination of a streamed body. The exchange is closed automatically after the timeout. */
export type Sink = Writable & { setTimeout(ms: number): unknown }

export interface Exchange extends PendingRequest {
  readonly method: string
  /** The path and the query. */
  readonly target: string
  readonly headers: IncomingHttpHeaders
  readonly caller: Caller
  /** Why the protocol rejects the request. */
  readonly fault: ApiReply | undefined
  /** The length of its headers. */
  readonly headBytes: number
  /**
   * The memory that the exchange reserves beyond a connection with one request. If not 0, only bodies up to this size count as
   * small.
   */
  readonly extraBytes: number
  /** So many short requests are pending on its connection that even a small body counts until the response. */
  readonly isInBurst?: boolean
  readonly hasBody: boolean
  readonly body: Readable
  /** False after the end of a body that the client has aborted. */
  readonly isBodyComplete: boolean

  /** Sets `extraBytes` and `isInBurst`. Watches and short requests are counted separately, so that watches never crowd out a heartbeat. */
  classify?(isWatch: boolean): void
  /**
   * From now on, the request is cancelled if the client disconnects. Returns a rejection, or a promise if it must wait for earlier
   * requests.
   */
  begin(): ApiReply | Promise<unknown> | undefined
  /** Marks the request as handled, so that a disconnect no longer cancels it. */
  settle(): void
  /** Until the returned function is called, the exchange is aborted if its body makes no progress. */
  watchBody(): () => void
  /** Calls `run`, perhaps twice, when the response has been sent or the client has disconnected. */
  onClose(run: () => void): void
  /** Drops an exchange that was rejected for lack of memory, so that it does not wait behind other responses. */
  dropIfWaiting(): void
  /** Returns a promise only if the response cannot be handed over immediately. */
  send(status: number, head: Head, body: Buffer): Promise<void> | undefined
  /** Sends the headers immediately, and resolves when the body may follow. */
  open(status: number, head: Head): Promise<Sink>
  /** Shows the client that the response is incomplete. */
  abort(): void
  /** The response has been handed over. */
  finish(): void
}

/** How long a stream may make no progress while there is no memory for the chunk that waits. */
const stalledWithoutMemoryMs = 2_000

/** Writes the chunks as fast as the client reads them. Non-streamed chunks are slices of a body whose memory is already reserved. */
export async function pump(
  exchange: Exchange,
  sink: Sink,
  chunks: AsyncIterable<Buffer> | Iterable<Buffer>,
  stalledMs: number,
): Promise<void> {
  try {
    for await (const chunk of chunks) {
      if (sink.destroyed || sink.writableEnded) return
      if (sink.write(chunk)) continue
      // The source usually still has the text from which it made the chunk.
      const bytes = Symbol.asyncIterator in chunks ? 2 * chunk.length : 0
      const fits = bytes === 0 || memory.hasRoom('answers', bytes, true)
      memory.add('answers', bytes)
      await roomIn(sink, fits ? stalledMs : Math.min(stalledMs, stalledWithoutMemoryMs))
      memory.add('answers', -bytes)
    }
    sink.end()
  } catch {
    exchange.abort()
  }
}

/** Resolves when more can be written, or when the client is gone. */
function roomIn(sink: Sink, stalledMs: number): Promise<void> {
  sink.setTimeout(stalledMs)
  return new Promise((resolve) => {
    const done = (): void => {
      sink.off('drain', done).off('close', done).setTimeout(0)
      resolve()
    }
    sink.on('drain', done).on('close', done)
  })
}
