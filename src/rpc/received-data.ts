/** Reports data on the streams that this process opens as it arrives. grpc-js reports only whole messages. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { ClientHttp2Stream, OutgoingHttpHeaders } from 'node:http2'
import { processLocal } from '../base/system/process-local.ts'

/** Node.js publishes every stream that an HTTP/2 client of this process opens, with its headers. */
const channel = 'http2.client.stream.created'
/** Tells which of those streams belongs to which call. Servers ignore it. */
const numberHeader = 'stream-number'
const calls = processLocal(() => ({ count: 0 }))

interface CreatedStream {
  readonly stream: ClientHttp2Stream
  readonly headers: OutgoingHttpHeaders
}

export interface DataWatch {
  /** The call must send this. */
  readonly metadata: Readonly<Record<string, string>>
  /** Ends the search for the call's stream. One that was found keeps reporting. */
  readonly stop: () => void
}

export function watchReceivedData(onData: () => void): DataWatch {
  const number = String(++calls.count)
  const stop = (): void => void unsubscribe(channel, onStream)
  const onStream = (message: unknown): void => {
    const { stream, headers } = message as CreatedStream
    if (String(headers[numberHeader]) === number) stream.on('data', onData)
  }
  subscribe(channel, onStream)
  return { metadata: { [numberHeader]: number }, stop }
}
