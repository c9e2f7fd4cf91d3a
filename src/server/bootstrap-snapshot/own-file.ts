/** Verifies this server's `bootstrap_snapshot`, and again whenever it is replaced. */
import { stat } from 'node:fs/promises'
import { noDigest } from '../../agent/membership/tags.ts'
import type { SnapshotFile, SnapshotFileReader, SnapshotPaths } from '../../ports/own-server.ts'
import type { Adoption } from '../../state/index.ts'

/** Long enough to distinguish backups, and short enough for a gossip tag. */
const digestLength = 16

export const tagOf = (snapshot: SnapshotFile): string => snapshot.digest().slice(0, digestLength)

export class OwnFile {
  readonly paths: SnapshotPaths
  /** The value published to the other servers; see `snapshotTag`. */
  tag: string = noDigest.reading
  /** Why the file is unusable. */
  problem: string | undefined
  readonly #read: SnapshotFileReader
  #version: string | undefined

  constructor(paths: SnapshotPaths, read: SnapshotFileReader) {
    this.paths = paths
    this.#read = read
  }

  /** Reads all records as a restore would, if the file or its key has changed. Gives up when `isNeeded` is false. */
  async verify(adoption: Adoption, isNeeded: () => boolean): Promise<void> {
    const version = (await Promise.all([this.paths.file, this.paths.keyFile].map(versionOf))).join()
    if (version === this.#version) return
    this.#version = version
    try {
      this.tag = await this.#read(this.paths, async (snapshot) => {
        for await (const chunk of snapshot.content) {
          if (!isNeeded()) return noDigest.reading
          adoption.add(chunk)
        }
        adoption.end()
        return tagOf(snapshot)
      })
      this.problem = undefined
    } catch (error) {
      this.tag = noDigest.unusable
      this.problem = (error as Error).message
    }
  }
}

async function versionOf(path: string | undefined): Promise<string> {
  if (path === undefined) return ''
  return stat(path).then(({ ino, size, ctimeMs }) => `${ino} ${size} ${ctimeMs}`, String)
}
