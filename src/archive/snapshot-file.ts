/** Reads a backup from a file on a server: ours or Consul's, encrypted or not. */
import { createHash } from 'node:crypto'
import { open } from 'node:fs/promises'
import { Readable } from 'node:stream'
import type { SnapshotFile, SnapshotPaths } from '../ports/own-server.ts'
import type { Table } from '../state/index.ts'
import { countsInWords, inOurFormat, type Omission } from './consul-state.ts'
import { keyInFile, readable, type Bytes } from './encryption.ts'
import { openArchive } from './read-archive.ts'

const keyOption = 'bootstrap_snapshot_key_file'

/** Rejects with the reason, or with the error of `read`. The file is closed afterwards. */
export async function readSnapshotFile<T>(
  { file, keyFile }: SnapshotPaths,
  tables: readonly Table[],
  read: (snapshot: SnapshotFile) => Promise<T>,
): Promise<T> {
  const key = keyFile === undefined ? undefined : keyIn(keyFile)
  const stream = (await open(file)).createReadStream()
  try {
    const plain = await readable(Readable.toWeb(stream) as Bytes, key, keyOption)
    const { meta, state } = await openArchive(Readable.fromWeb(plain))
    const hash = createHash('sha256')
    async function* hashed(): AsyncGenerator<Buffer> {
      for await (const chunk of state) {
        hash.update(chunk)
        yield chunk
      }
    }
    const omissions: Omission[] = []
    const omit = (omission: Omission): void => {
      if (omission.data !== undefined) omissions.push({ ...omission, data: undefined })
    }
    return await read({
      content: inOurFormat(tables, hashed(), omit, meta.Index),
      savedAtMs: Number(/-(\d{13})$/.exec(String(meta.ID))?.[1]) || undefined,
      digest: () => hash.copy().digest('hex'),
      omitted: () => countsInWords(omissions),
    })
  } finally {
    stream.destroy()
  }
}

function keyIn(path: string): string {
  try {
    return keyInFile(path)
  } catch (cause) {
    throw new Error(`${keyOption} ${path}: ${(cause as Error).message}`, { cause })
  }
}
