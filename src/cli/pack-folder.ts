import { createReadStream, createWriteStream } from 'node:fs'
import { readdir, stat } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import { paddingOf, tarEnd, tarHeader } from '../archive/tar.ts'

/** Writes a directory's files, without subdirectories, into a .tar.gz that contains them under the directory's name. */
export async function packFolder(folder: string, archive: string): Promise<void> {
  await pipeline(Readable.from(tar(folder)), createGzip(), createWriteStream(archive))
}

async function* tar(folder: string): AsyncGenerator<Buffer> {
  for (const name of (await readdir(folder)).toSorted()) {
    const path = join(folder, name)
    const { size, mtimeMs } = await stat(path)
    yield tarHeader({ name: `${basename(folder)}/${name}`, size }, mtimeMs)
    if (size > 0) yield* createReadStream(path, { end: size - 1 }) as AsyncIterable<Buffer>
    yield Buffer.alloc(paddingOf(size))
  }
  yield tarEnd
}
