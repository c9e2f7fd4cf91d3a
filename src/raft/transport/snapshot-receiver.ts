import { status, type ServerDuplexStream } from '@grpc/grpc-js'
import { crc32 } from 'node:zlib'
import pLimit from 'p-limit'
import { failure } from '../../base/failure.ts'
import type { Installed } from '../../gen/proconsul/raft/v1/Installed.ts'
import type { SnapshotPart__Output } from '../../gen/proconsul/raft/v1/SnapshotPart.ts'
import type { Chunks, IncomingSnapshot } from '../ports.ts'
import { decodeHead } from './snapshot-codec.ts'

export type SnapshotStream = ServerDuplexStream<SnapshotPart__Output, Installed>
type Parts = AsyncIterator<SnapshotPart__Output, unknown>

const chunkBytesMax = 262_144

/**
 * Receives one snapshot at a time. A new transfer replaces the
 * current one, which may come from a former leader.
 */
export class SnapshotReceiver {
  #current: SnapshotStream | undefined
  readonly #transfers = pLimit(1)

  accept(stream: SnapshotStream, install: (snapshot: IncomingSnapshot) => Promise<void>): void {
    this.cancel('another transfer started')
    this.#current = stream
    void this.#transfers(() => receive(stream, install))
  }

  cancel(reason: string): void {
    if (this.#current) end(this.#current, status.ABORTED, reason)
    this.#current = undefined
  }
}

async function receive(
  stream: SnapshotStream,
  install: (snapshot: IncomingSnapshot) => Promise<void>,
): Promise<void> {
  try {
    const parts = stream.iterator({ destroyOnReturn: false }) as Parts
    const { value: first } = (await parts.next()) as IteratorResult<SnapshotPart__Output, undefined>
    const head = first?.head && decodeHead(first.head)
    if (!head)
      return end(
        stream,
        status.INVALID_ARGUMENT,
        'not a snapshot; check that all servers run compatible versions',
      )
    await install({ ...head, content: contentOf(parts, head.snapshot.size) })
    stream.write({})
    stream.end()
  } catch (error) {
    end(stream, status.ABORTED, (error as Error).message)
  }
}

async function* contentOf(parts: Parts, size: number): Chunks {
  let left = size
  let sum = 0
  while (left > 0) {
    const { value, done } = await parts.next()
    if (done) throw failure('snapshot.damaged', { reason: `the sender stopped ${left} bytes before the end` })
    const { chunk = Buffer.alloc(0), checksum } = value as SnapshotPart__Output
    sum = crc32(chunk, sum)
    left -= chunk.length
    if (sum !== checksum || left < 0 || chunk.length > chunkBytesMax) {
      throw failure('snapshot.damaged', { reason: 'it was corrupted in transfer' })
    }
    yield chunk
  }
}

function end(stream: SnapshotStream, code: status, details: string): void {
  stream.emit('error', { code, details })
}
