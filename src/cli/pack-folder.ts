import { createReadStream, createWriteStream } from 'node:fs'
import { readdir, stat } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import { tarOf, type TarFile } from '../archive/tar.ts'

/** Writes a directory's files, without subdirectories, into a .tar.gz that contains them under the directory's name. */
export async function packFolder(folder: string, archive: string): Promise<void> {
  await pipeline(tarOf(filesIn(folder)), createGzip(), createWriteStream(archive))
}

async function* filesIn(folder: string): AsyncGenerator<TarFile> {
  for (const name of (await readdir(folder)).toSorted()) {
    const path = join(folder, name)
    const { size, mtime } = await stat(path)
    const content = size > 0 ? createReadStream(path, { end: size - 1 }) : []
    yield { name: `${basename(folder)}/${name}`, size, mtime, content }
  }
}
