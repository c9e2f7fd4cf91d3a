/** Tracks the validity dates of certificate files on this host. Files are read in the background, for a later call to return. */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { constants, open } from 'node:fs/promises'
import type { Clock } from '../../../base/clock.ts'
import { validitiesIn, type Supplied, type Validity } from './validity.ts'

export interface CertificateFile extends Pick<Supplied, 'subject' | 'remedy'> {
  readonly path: string
  /** Whether the file is a CA bundle, in which one valid certificate is enough. Otherwise it is a chain, and all must be valid. */
  readonly isBundle?: boolean
}

export const rereadMs = 30_000
const filesMax = 4_096
const fileBytesMax = 1_048_576

export class CertificateFiles {
  readonly #clock: Pick<Clock, 'nowMs'>
  #known: ReadonlyMap<string, readonly Validity[]> = new Map()
  /** The paths that have been requested since the last scan began. */
  readonly #wanted = new Set<string>()
  #dueMs = -Infinity

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock
  }

  /** Omits files that the agent cannot read, such as a file inside a gateway's container. */
  datesOf(files: readonly CertificateFile[]): Supplied[] {
    for (const { path } of files) if (this.#wanted.size < filesMax) this.#wanted.add(path)
    if (this.#wanted.size > 0 && this.#clock.nowMs() >= this.#dueMs) void this.#read()
    const distinct = new Map(files.map((file) => [`${file.isBundle} ${file.path}`, file]))
    return [...distinct.values()].flatMap(({ path, isBundle, subject, remedy }) => {
      const validity = this.#known.get(path)?.at(isBundle ? -1 : 0)
      return validity ? { ...validity, subject: `${subject} in ${path.slice(0, 256)}`, remedy } : []
    })
  }

  /** One file at a time, so a mount that hangs occupies only one thread. */
  async #read(): Promise<void> {
    const paths = [...this.#wanted]
    const found = new Map<string, readonly Validity[]>()
    this.#wanted.clear()
    this.#dueMs = Infinity
    for (const path of paths) found.set(path, validitiesIn(await textOf(path).catch(() => '')))
    this.#known = found
    this.#dueMs = this.#clock.nowMs() + rereadMs
  }
}

/** False if the agent cannot tell, because it cannot read or parse one of the files. */
export async function isMismatchedPair(certificatePath: string, keyPath: string): Promise<boolean> {
  try {
    const certificate = new X509Certificate(await textOf(certificatePath))
    return !certificate.checkPrivateKey(createPrivateKey(await textOf(keyPath)))
  } catch {
    return false
  }
}

/** The path comes from an entry, and may name a pipe or a device. */
async function textOf(path: string): Promise<string> {
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK)
  try {
    const stats = await file.stat()
    return stats.isFile() && stats.size > 0 && stats.size <= fileBytesMax ? await file.readFile('latin1') : ''
  } finally {
    await file.close()
  }
}
