import { createHash } from 'node:crypto'
import { buffer } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { createGunzip } from 'node:zlib'
import type { Header } from 'tar-stream'
import { failure, type RegistryError } from '../base/failure.ts'
import { files, type ArchiveMeta } from './archive-meta.ts'
import { chunkBytes } from './tar.ts'

export type { ArchiveMeta }

export interface OpenArchive {
  readonly meta: ArchiveMeta
  /** Fails at its end if a checksum is wrong, so it must be read completely before it is used. */
  readonly state: AsyncIterable<Buffer>
}

/** Limit for the files other than the state. */
const smallFileBytesMax = 1_048_576
const headerBytes = 512

type Entry = AsyncIterable<Buffer> & { readonly header: Header }
type Entries = AsyncIterator<Entry, undefined>

/** Reads up to the state. Error messages are Consul's, because users search for them. */
export async function openArchive(archive: AsyncIterable<Buffer> | Iterable<Buffer>): Promise<OpenArchive> {
  // A small upload can unpack to any amount of padding, which the library would skip without end.
  let [bytes, bytesMax] = [0, 3 * smallFileBytesMax]
  async function* limited(unpacked: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of unpacked) {
      if ((bytes += chunk.length) > bytesMax) throw new Error('unexpected data after the last file')
      yield chunk
    }
  }
  const tar = (await import('tar-stream')).extract()
  const entries = tar[Symbol.asyncIterator]() as Entries
  // An entry that has failed before it is read only reports that it was destroyed.
  let cause: unknown
  tar.once('error', (error) => (cause = error))
  const explain = (error: unknown): string => reasonOf(cause ?? error)
  const gunzip = createGunzip({ chunkSize: chunkBytes })
  // The reader of `entries` receives the error too.
  pipeline(archive, gunzip, limited, tar as unknown as NodeJS.WritableStream).catch(() => {})
  try {
    const metaBytes = await readSmall(await next(entries, files.meta))
    const meta = parseMeta(metaBytes)
    const state = await next(entries, files.state)
    bytesMax += state.header.size
    return { meta, state: readState(entries, state, sha256(metaBytes), explain) }
  } catch (error) {
    tar.destroy()
    if (bytes >= headerBytes) throw unreadable(explain(error))
    throw failure('api.failed', { reason: `failed to decompress snapshot: ${explain(error)}` })
  }
}

async function* readState(
  entries: Entries,
  state: Entry,
  metaSum: string,
  explain: (error: unknown) => string,
): AsyncGenerator<Buffer> {
  const sums = new Map<string, string>([[files.meta, metaSum]])
  try {
    const hash = createHash('sha256')
    for await (const chunk of state) {
      hash.update(chunk)
      yield chunk
    }
    sums.set(files.state, hash.digest('hex'))
    const { value: last } = await entries.next()
    if (last && last.header.name !== files.sums) throw unexpected(last)
    checkSums(last ? (await readSmall(last)).toString() : '', sums)
    // Only at its end can the source report that it is incomplete.
    const { value: further } = await entries.next()
    if (further) throw unexpected(further)
  } catch (error) {
    const part = sums.has(files.state) ? '' : 'failed to read or write snapshot data: '
    throw unreadable(`${part}${explain(error)}`)
  } finally {
    await entries.return?.()
  }
}

async function next(entries: Entries, name: string): Promise<Entry> {
  const { value: entry } = await entries.next()
  if (!entry) throw new Error('unexpected EOF')
  if (entry.header.name !== name) throw unexpected(entry)
  return entry
}

async function readSmall(entry: Entry): Promise<Buffer> {
  const { name, size } = entry.header
  if (size > smallFileBytesMax) throw new Error(`file "${name}" is too long (${size} bytes)`)
  return buffer(entry)
}

const unexpected = ({ header }: Entry): Error => new Error(`unexpected file "${header.name}" in snapshot`)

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

function unreadable(reason: string): RegistryError {
  return failure('api.failed', { reason: `failed to read snapshot file: ${reason}` })
}

const sha256 = (bytes: Buffer): string => createHash('sha256').update(bytes).digest('hex')

const goReasons: Readonly<Record<string, string>> = {
  Z_BUF_ERROR: 'unexpected EOF',
  Z_DATA_ERROR: 'gzip: invalid data',
  'Unexpected end of data': 'unexpected EOF',
}

function reasonOf(error: unknown): string {
  const { message, code = message } = error as NodeJS.ErrnoException
  if (/^Invalid (?:tar )?header/.test(message))
    return 'failed reading snapshot: archive/tar: invalid tar header'
  return goReasons[code] ?? message
}
