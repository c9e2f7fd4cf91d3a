import { Readable } from 'node:stream'
import { refusing } from '../modules/restrict.ts'
import { OpenFile, statsOf, writeOf, type WriteArguments } from './open-file.ts'
import { promised } from './operation.ts'

type Data = string | Uint8Array

/** What `open` of `node:fs/promises` returns. */
export class FileHandle {
  readonly #file: OpenFile

  constructor(file: OpenFile) {
    this.#file = file
  }

  get fd(): number {
    return this.#file.fd
  }

  read(
    buffer: Uint8Array,
    offset = 0,
    length = buffer.length - offset,
    position?: number | null,
  ): Promise<object> {
    return promised(() => ({
      buffer,
      bytesRead: this.#file.read(buffer.subarray(offset, offset + length), position),
    }))
  }

  createReadStream(): Readable {
    return Readable.from(this.#chunks(), { objectMode: false })
  }

  write(...given: WriteArguments): Promise<object> {
    return promised((sync) => ({
      buffer: given[0],
      bytesWritten: this.#file.write(...writeOf(...given), sync),
    }))
  }

  async writeFile(data: Data | AsyncIterable<Data> | Iterable<Data>): Promise<void> {
    const chunks = typeof data === 'string' || data instanceof Uint8Array ? [data] : data
    for await (const chunk of chunks) await promised((sync) => this.#file.writeAll(chunk, sync))
  }

  truncate(size = 0): Promise<void> {
    return promised(() => this.#file.truncate(size))
  }

  stat(): Promise<object> {
    return promised(() => statsOf(OpenFile.of(this.fd, 'fstat').inode))
  }

  sync(): Promise<void> {
    return promised((sync) => sync(OpenFile.of(this.fd, 'fsync').inode))
  }

  datasync(): Promise<void> {
    return this.sync()
  }

  close(): Promise<void> {
    return promised(() => this.#file.release())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async *#chunks(): AsyncGenerator<Buffer> {
    try {
      for (;;) {
        const chunk = Buffer.alloc(65_536)
        const length = await promised(() => this.#file.read(chunk, null))
        if (length === 0) return
        yield chunk.subarray(0, length)
      }
    } finally {
      await this.close()
    }
  }
}

const others =
  'appendFile chmod chown createWriteStream readFile readLines readableWebStream readv utimes writev'
Object.assign(FileHandle.prototype, refusing('FileHandle', others.split(' ')))
