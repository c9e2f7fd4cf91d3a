/** Finds the HTTP/2 stream below a call of this process. grpc-js reports only whole messages, and hides its socket. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { ClientHttp2Stream, Http2Session, OutgoingHttpHeaders } from 'node:http2'
import { rawSocketOf } from '../system/node-internals/sockets.ts'
import { processLocal } from '../base/process-local.ts'

/** Node.js publishes every stream that an HTTP/2 client of this process opens, with its headers. */
const channel = 'http2.client.stream.created'
/** Tells which of those streams belongs to which call. Servers ignore it. */
const numberHeader = 'stream-number'
const calls = processLocal(() => ({ count: 0 }))

interface CreatedStream {
  readonly stream: ClientHttp2Stream
  readonly headers: OutgoingHttpHeaders
}

export interface CallTransport {
  /** The call must send this. */
  readonly metadata: Readonly<Record<string, string>>
  /** Ends the search for the call's stream. One that was found keeps reporting. */
  readonly stop: () => void
  /** Aborts the TCP connection, so that the kernel discards what it has not delivered yet. */
  readonly reset: () => void
  /** Sends a ping of HTTP/2. False if there is no connection. */
  readonly ping: (onAnswer: () => void) => boolean
}

/** Calls `onData` for each part of a message, as it arrives. */
export function watchTransport(onData: () => void): CallTransport {
  let session: Http2Session | undefined
  const number = String(++calls.count)
  const stop = (): void => void unsubscribe(channel, onStream)
  const onStream = (message: unknown): void => {
    const { stream, headers } = message as CreatedStream
    if (String(headers[numberHeader]) !== number) return
    session = stream.session
    stream.on('data', onData)
  }
  const reset = (): void => {
    const socket = session?.destroyed === false ? session.socket : undefined
    // libuv refuses to reset a socket that is shutting down, and Node.js would then never close it.
    if (socket?.writable) rawSocketOf(socket).resetAndDestroy()
  }
  const ping = (onAnswer: () => void): boolean =>
    session?.destroyed === false && session.ping((error) => error ?? onAnswer())
  subscribe(channel, onStream)
  return { metadata: { [numberHeader]: number }, stop, reset, ping }
}
