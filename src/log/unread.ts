import type { Writable } from 'node:stream'

/** Memory must not grow without limit because a reader stalls. */
const unreadBytesMax = 1_048_576

/** For logs: data is dropped while too much is waiting to be read. */
export function writeWhileRead(stream: Writable, data: string | Uint8Array): void {
  if (stream.writable && stream.writableLength < unreadBytesMax) stream.write(data)
}
