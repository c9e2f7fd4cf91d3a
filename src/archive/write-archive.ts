import { createHash, type Hash } from 'node:crypto'
import { pipeline } from 'node:stream/promises'
import { TimeSlice } from '../base/steps.ts'
import { memory } from '../system/memory.ts'
import { constants, createGzip } from 'node:zlib'
import { files, type ArchiveMeta } from './archive-meta.ts'
import { chunkBytes, tarOf, type TarFile } from './tar.ts'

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
  const written = pipeline(tarOf(filesOf(parts)), gzip)
  // The reader of `gzip` receives the error too.
  written.catch(() => {})
  yield* gzip as AsyncIterable<Buffer>
}

async function* filesOf({ meta, state, nowMs, notes }: ArchiveParts): AsyncGenerator<TarFile> {
  const mtime = new Date(nowMs)
  const small = (name: string, bytes: Buffer): TarFile => ({
    name,
    size: bytes.length,
    mtime,
    content: [bytes],
  })
  let Size = 0
  for await (const chunk of inSlices(state)) Size += chunk.length
  const metaBytes = Buffer.from(JSON.stringify({ ...meta, Size, ...notes?.() } satisfies ArchiveMeta))
  yield small(files.meta, metaBytes)
  const hash = createHash('sha256')
  yield { name: files.state, size: Size, mtime, content: inSlices(state, hash) }
  const sums = [
    [hash.digest('hex'), files.state],
    [createHash('sha256').update(metaBytes).digest('hex'), files.meta],
  ]
  yield small(files.sums, Buffer.from(sums.map(([sum, name]) => `${sum}  ${name}\n`).join('')))
}

async function* inSlices(state: Iterable<Buffer>, hash?: Hash): AsyncGenerator<Buffer> {
  const slice = new TimeSlice()
  for (const chunk of state) {
    hash?.update(chunk)
    memory.noteGrowth(chunk.length)
    if (chunk.length > 0) yield chunk
    if (slice.isUsedUp) await slice.renew()
  }
}
