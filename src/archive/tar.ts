import { pipeline } from 'node:stream/promises'

/** Chunk size for compression. Each chunk costs a turn of the event loop, and a log entry during a restore. */
export const chunkBytes = 65_536

export interface TarFile {
  readonly name: string
  readonly size: number
  readonly mtime: Date
  readonly content: Iterable<Buffer> | AsyncIterable<Buffer>
}

/** Streams a tar archive whose files only their owner may read. Asks for each file when the one before it is complete. */
export async function* tarOf(files: AsyncIterable<TarFile>): AsyncGenerator<Buffer> {
  const archive = (await import('tar-stream')).pack()
  const fill = async (): Promise<void> => {
    for await (const { content, ...header } of files) {
      const sink = archive.entry({ ...header, mode: 0o600 })
      await pipeline(content, sink as unknown as NodeJS.WritableStream)
    }
    archive.finalize()
  }
  fill().catch((error: Error) => archive.destroy(error))
  yield* archive as AsyncIterable<Buffer>
}
