/** Reads the requests of one stream within its budget, and lets other work run between them. */
import type { Readable } from 'node:stream'
import { TimeSlice } from '../../../../base/steps.ts'
import type { Intake } from '../../../../rpc/incoming/intake.ts'
import type { Share } from './budgets.ts'
import { StreamError } from '../source.ts'
import type { Stream } from '../stream.ts'

/** After a reconnection, one request lists the name and version of every cluster. */
export const requestBytesMax = 16 * 1_048_576
const unauthenticatedRequestBytesMax = 4 * 1_048_576
/** The memory that an idle stream uses, including its gRPC call. */
const streamBytes = 16_384
/** The memory that a queued request uses, in addition to its bytes. */
const waitingBytes = 256
const busyMsMax = 2

interface Parts {
  /** Yields the bytes of each request. */
  readonly call: Readable
  readonly intake: Intake
  readonly share: Share
  readonly stream: Stream
  readonly nowMs: () => number
}

/** Nothing is read until the token is known, because the token's budget limits how much may arrive. */
export async function readRequests({ call, intake, share, stream, nowMs }: Parts): Promise<void> {
  let unreadBytes = 0
  let busyMs = 0
  const weigh = (): void => share.resize(streamBytes + stream.heldBytes + unreadBytes + intake.heldBytes)
  intake.onChange = () => {
    const bytesMax = share.isUnauthenticated ? unauthenticatedRequestBytesMax : requestBytesMax
    if (intake.announcedBytes <= bytesMax) return weigh()
    const who = share.isUnauthenticated ? 'a stream that is not authorized yet' : 'a stream'
    const reason = `a request of ${who} may have ${bytesMax} bytes, and this one has ${intake.announcedBytes}`
    stream.fail(new StreamError('RESOURCE_EXHAUSTED', reason))
  }
  intake.onMessage = (bytes) => {
    unreadBytes += waitingBytes + bytes
    weigh()
  }
  weigh()
  await stream.identify()
  call.on('data', (bytes: Buffer) => {
    const startMs = nowMs()
    stream.receive(bytes)
    unreadBytes -= waitingBytes + bytes.length
    weigh()
    // Even a short request can be slow if the stream has many names.
    busyMs += nowMs() - startMs
    if (busyMs < busyMsMax) return
    busyMs = 0
    call.pause()
    void new TimeSlice().renew().then(() => call.resume())
  })
}
