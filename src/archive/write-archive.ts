import { createHash } from 'node:crypto'
import { pipeline } from 'node:stream/promises'
import { TimeSlice } from '../base/steps.ts'
import { memory } from '../system/memory.ts'
import { constants, createGzip } from 'node:zlib'
import { files, type ArchiveMeta } from './archive-meta.ts'
import { chunkBytes, paddingOf, tarEnd, tarHeader } from './tar.ts'

export interface ArchiveParts {
  readonly meta: Omit<ArchiveMeta, 'Size'>
  /** Read twice, because a tar file contains the size of a file before its content. */
  readonly state: Iterable<Buffer>
  readonly nowMs: number
  /** Called once, after the first pass over `state`. */
  readonly notes?: () => Pick<ArchiveMeta, 'Omitted' | 'Needs'>
}

/** Streams the archive without ever holding all of it in memory or on disk. */
export async function* writeArchive(parts: ArchiveParts): AsyncGenerator<Buffer> {
  const gzip = createGzip({ level: constants.Z_BEST_SPEED, chunkSize: chunkBytes })
  const written = pipeline(tar(parts), gzip)
  // The reader of `gzip` receives the error too.
  written.catch(() => {})
  yield* gzip as AsyncIterable<Buffer>
}

async function* tar({ meta, state, nowMs, notes }: ArchiveParts): AsyncGenerator<Buffer> {
  const slice = new TimeSlice()
  let Size = 0
  for (const chunk of state) {
    Size += chunk.length
    memory.noteGrowth(chunk.length)
    if (slice.isUsedUp) await slice.renew()
  }
  const metaBytes = Buffer.from(JSON.stringify({ ...meta, Size, ...notes?.() } satisfies ArchiveMeta))
  yield* file(files.meta, metaBytes, nowMs)
  yield tarHeader({ name: files.state, size: Size }, nowMs)
  const hash = createHash('sha256')
  for (const chunk of state) {
    hash.update(chunk)
    memory.noteGrowth(chunk.length)
    if (chunk.length > 0) yield chunk
    if (slice.isUsedUp) await slice.renew()
  }
  yield Buffer.alloc(paddingOf(Size))
  const sums = [
    [hash.digest('hex'), files.state],
    [createHash('sha256').update(metaBytes).digest('hex'), files.meta],
  ]
  yield* file(files.sums, Buffer.from(sums.map(([sum, name]) => `${sum}  ${name}\n`).join('')), nowMs)
  yield tarEnd
}

function* file(name: string, content: Buffer, nowMs: number): Generator<Buffer> {
  yield tarHeader({ name, size: content.length }, nowMs)
  yield content
  yield Buffer.alloc(paddingOf(content.length))
}
