import { createHash } from 'node:crypto'
import { pipeline } from 'node:stream/promises'
import { createGunzip } from 'node:zlib'
import { failure, type RegistryError } from '../base/failure.ts'
import { files, type ArchiveMeta } from './archive-meta.ts'
import { ByteReader } from './byte-reader.ts'
import { blockBytes, chunkBytes, paddingOf, readTarHeader, type TarEntry } from './tar.ts'

export type { ArchiveMeta }

export interface OpenArchive {
  readonly meta: ArchiveMeta
  /** Fails at its end if a checksum is wrong, so it must be read completely before it is used. */
  readonly state: AsyncIterable<Buffer>
}

/** Limit for the files other than the state. */
const smallFileBytesMax = 1_048_576

/** Reads up to the state. Error messages are Consul's, because users search for them. */
export async function openArchive(archive: AsyncIterable<Buffer> | Iterable<Buffer>): Promise<OpenArchive> {
  const gunzip = createGunzip({ chunkSize: chunkBytes })
  // The reader of `gunzip` receives the error too.
  pipeline(archive, gunzip).catch(() => {})
  const reader = new ByteReader(gunzip as AsyncIterable<Buffer>)
  const first = await reader.read(blockBytes).catch((error: unknown) => {
    throw failure('api.failed', { reason: `failed to decompress snapshot: ${reasonOf(error)}` })
  })
  const sums = new Map<string, string>()
  try {
    const metaEntry = entryOf(first)
    if (metaEntry.name !== files.meta) throw unexpected(metaEntry)
    const metaBytes = await readSmall(reader, metaEntry)
    sums.set(files.meta, sha256(metaBytes))
    const meta = parseMeta(metaBytes)
    const stateEntry = entryOf(await reader.read(blockBytes))
    if (stateEntry.name !== files.state) throw unexpected(stateEntry)
    return { meta, state: readState(reader, stateEntry, sums) }
  } catch (error) {
    await reader.close()
    throw unreadable(reasonOf(error))
  }
}

async function* readState(
  reader: ByteReader,
  entry: TarEntry,
  sums: Map<string, string>,
): AsyncGenerator<Buffer> {
  try {
    const hash = createHash('sha256')
    for await (const chunk of reader.stream(entry.size)) {
      hash.update(chunk)
      yield chunk
    }
    sums.set(files.state, hash.digest('hex'))
    await reader.read(paddingOf(entry.size))
    const last = entryOf(await reader.read(blockBytes))
    if (last.name !== files.sums && last.name !== '') throw unexpected(last)
    checkSums((await readSmall(reader, last)).toString(), sums)
    await reader.finish(smallFileBytesMax)
  } catch (error) {
    const part = sums.has(files.state) ? '' : 'failed to read or write snapshot data: '
    throw unreadable(`${part}${reasonOf(error)}`)
  } finally {
    await reader.close()
  }
}

function entryOf(block: Buffer): TarEntry {
  const entry = readTarHeader(block)
  if (!entry) throw new Error('failed reading snapshot: archive/tar: invalid tar header')
  return entry
}

async function readSmall(reader: ByteReader, { name, size }: TarEntry): Promise<Buffer> {
  if (size > smallFileBytesMax) throw new Error(`file "${name}" is too long (${size} bytes)`)
  const content = await reader.read(size)
  await reader.read(paddingOf(size))
  return content
}

function parseMeta(bytes: Buffer): ArchiveMeta {
  try {
    const meta = JSON.parse(bytes.toString()) as ArchiveMeta
    if (Number.isSafeInteger(meta.Index) && Number.isSafeInteger(meta.Term)) return meta
    throw new Error('Index or Term is missing')
  } catch (error) {
    throw new Error(`failed to decode snapshot metadata: ${reasonOf(error)}`, { cause: error })
  }
}

/** Each line has the checksum, two spaces and the name. */
function checkSums(text: string, actual: ReadonlyMap<string, string>): void {
  const listed = new Map(text.split('\n').map((line) => [line.slice(66), line.slice(0, 64)]))
  for (const [name, sum] of actual) {
    const problem = listed.has(name) ? 'hash check failed' : 'file missing'
    if (listed.get(name) !== sum)
      throw new Error(`failed checking integrity of snapshot: ${problem} for "${name}"`)
  }
}

function unexpected({ name }: TarEntry): Error {
  return new Error(name === '' ? 'unexpected EOF' : `unexpected file "${name}" in snapshot`)
}

function unreadable(reason: string): RegistryError {
  return failure('api.failed', { reason: `failed to read snapshot file: ${reason}` })
}

const sha256 = (bytes: Buffer): string => createHash('sha256').update(bytes).digest('hex')

const goReasons: Readonly<Record<string, string>> = {
  Z_BUF_ERROR: 'unexpected EOF',
  Z_DATA_ERROR: 'gzip: invalid data',
}

function reasonOf(error: unknown): string {
  const { code = '', message } = error as NodeJS.ErrnoException
  return goReasons[code] ?? message
}
