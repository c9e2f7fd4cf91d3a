import { finished } from 'node:stream/promises'
import { promisify } from 'node:util'
import { constants, createGzip, gzip } from 'node:zlib'
import { ThreadShare } from '../../system/files/thread-share.ts'
import { ownBytes } from '../../base/own-bytes.ts'
import { processLocal } from '../../base/process-local.ts'

/** Compressing smaller responses has no benefit. */
export const gzipBytesMin = 1_400
/** Up to this size, compression takes a millisecond or two, and does not wait behind large responses. */
const shortBytesMax = 131_072

const level = constants.Z_BEST_SPEED
const threads = processLocal(() => new ThreadShare(1 / 8))
const compress = promisify(gzip)

/** By source buffer, so that a response for many clients is compressed only once. */
const compressed = processLocal(() => new WeakMap<Buffer, Promise<Buffer>>())

export function gzipped(body: Buffer): Promise<Buffer> {
  const job = (): Promise<Buffer> => compress(body, { level }).then(ownBytes)
  return compressed.getOrInsertComputed(body, () => (body.length <= shortBytesMax ? job() : threads.run(job)))
}

/** Reads the next chunk of `text` only when the compressed bytes of the previous one have been consumed. */
export async function* gzippedText(text: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const ready: Buffer[] = []
  const zip = createGzip({ level, chunkSize: 65_536 }).on('data', (bytes: Buffer) => ready.push(bytes))
  const ended = finished(zip)
  // It rejects when the reader stops early.
  ended.catch(() => {})
  const write = promisify<Buffer, void>((piece, done) => zip.write(piece, (error) => done(error)))
  try {
    for await (const piece of text) {
      await threads.run(() => write(piece))
      yield* ready.splice(0)
    }
    zip.end()
    await ended
    yield* ready
  } finally {
    zip.destroy()
  }
}

export function acceptsGzip(accepted: string | undefined): boolean {
  return accepted !== undefined && /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/.test(accepted)
}
