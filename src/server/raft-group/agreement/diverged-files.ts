/** Preserves the Raft data that a server discards. Each copy is a complete data directory, and only an operator removes it. */
import { readdirSync } from 'node:fs'
import { copyFile, link, mkdir, open, readdir, rename, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import type { Condition } from '../../../domain/condition.ts'
import { replaceFile, syncFolder } from '../../../system/files/replace-file.ts'

const partialName = '.partial'

export class DivergedFiles {
  readonly #dataDir: string
  readonly #nodeId: string
  readonly #folder: string
  /** The names of the copies, oldest first. */
  #names: readonly string[]
  #isListing = false

  constructor(dataDir: string, nodeId: string) {
    this.#dataDir = dataDir
    this.#nodeId = nodeId
    this.#folder = join(dataDir, 'diverged')
    this.#names = this.#list()
  }

  /** When the newest copy was made, in milliseconds since 1970. */
  get newestAtMs(): number | undefined {
    const name = this.#names.at(-1)
    return name === undefined ? undefined : timeOf(name)
  }

  conditions(): readonly Condition[] {
    if (this.#names.length === 0) return []
    void this.#refresh()
    const folders = this.#names.map((name) => join(this.#folder, name)).join(', ')
    const message =
      `this server had data that contradicted the cluster's, and keeps it in ${folders}; it may hold writes that the ` +
      'cluster lacks; recover them as described under "Diverged servers" in docs/recovery.md, then remove the directory'
    return [{ code: 'diverged-files', message }]
  }

  /** Notices copies that an operator has removed, without waiting for the disk. */
  async #refresh(): Promise<void> {
    if (this.#isListing) return
    this.#isListing = true
    const names = this.#names
    const left = await readdir(this.#folder).catch(({ code }: NodeJS.ErrnoException) =>
      code === 'ENOENT' ? [] : names,
    )
    this.#names = this.#names.filter((name) => left.includes(name) || !names.includes(name))
    this.#isListing = false
  }

  /** Resolves with the directory of a durable copy. Nothing may write to the log meanwhile. */
  async keep(reason: string): Promise<string> {
    const partial = join(this.#folder, partialName)
    await rm(partial, { recursive: true, force: true })
    for (const part of ['entries', 'snapshots', '']) {
      await copyFolder(join(this.#dataDir, 'raft', part), join(partial, 'raft', part))
    }
    await replaceFile(join(partial, 'node-id'), this.#nodeId)
    await replaceFile(join(partial, 'reason.txt'), `${reason}\n`)
    const name = new Date().toISOString().replaceAll(':', '-')
    await rename(partial, join(this.#folder, name))
    for (const folder of [this.#folder, this.#dataDir]) await syncFolder(folder)
    this.#names = [...this.#names, name]
    return join(this.#folder, name)
  }

  #list(): readonly string[] {
    try {
      return readdirSync(this.#folder)
        .filter((name) => !Number.isNaN(timeOf(name)))
        .toSorted()
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
      throw error
    }
  }
}

function timeOf(name: string): number {
  return /^\d{4}-.*Z$/.test(name) ? Date.parse(name.replace(/T(\d\d)-(\d\d)-/, 'T$1:$2:')) : Number.NaN
}

/** Files that no longer change are linked, so the copy needs little space. The log still writes to its last two. */
async function copyFolder(from: string, to: string): Promise<void> {
  await mkdir(to, { recursive: true, mode: 0o750 })
  const found = await readdir(from, { withFileTypes: true }).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return []
    throw error
  })
  // Closing the lock file would release the lock of this process.
  const names = found
    .flatMap((entry) =>
      entry.isFile() && !/^(LOCK|reserve|peers\.json)$/.test(entry.name) ? entry.name : [],
    )
    .toSorted()
  for (const [at, name] of names.entries()) {
    const [source, target] = [join(from, name), join(to, name)]
    const isFinal = name.endsWith('.snapshot') || (basename(from) === 'entries' && at < names.length - 2)
    if (isFinal) await link(source, target).catch(() => copyDurably(source, target))
    else await copyDurably(source, target)
  }
  await syncFolder(to)
}

async function copyDurably(source: string, target: string): Promise<void> {
  await copyFile(source, target)
  const file = await open(target, 'r+')
  await file.sync().finally(() => file.close())
}
