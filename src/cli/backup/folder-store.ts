import { createWriteStream } from 'node:fs'
import { mkdir, open, readdir, rename, rm } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { syncFolder } from '../../system/files/replace-file.ts'
import type { Bytes } from '../../archive/encryption.ts'
import { timeOf, type BackupStore } from './store.ts'
import { system } from '../../system/system.ts'

const suffix = '.partial'
const dayMs = 24 * 3_600_000

/** Stores backups in a directory, which is created if necessary. Only the owner can read them. */
export function folderStore(path: string): BackupStore {
  const folder = resolve(path)
  return {
    place: folder,
    async list() {
      await mkdir(folder, { recursive: true, mode: 0o700 })
      return readdir(folder)
    },
    async write(name, content) {
      await mkdir(folder, { recursive: true, mode: 0o700 })
      await removeRemains(folder)
      const partial = join(folder, `${name}${suffix}`)
      try {
        system.files.preparePrivateFile(partial)
        await pipeline(Readable.fromWeb(content), createWriteStream(partial, { flush: true, mode: 0o600 }))
        await system.files.retryWhileOpen(() => rename(partial, join(folder, name)))
        await syncFolder(folder)
      } catch (error) {
        await rm(partial, { force: true })
        throw error
      }
    },
    async read(name) {
      const file = await open(join(folder, name))
      return Readable.toWeb(file.createReadStream()) as Bytes
    },
    remove: (name) => rm(join(folder, name), { force: true }),
  }
}

/** A killed process leaves a partial backup. A recent one may still be in use by another process. */
async function removeRemains(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    const takenMs = name.endsWith(suffix) ? timeOf(name.slice(0, -suffix.length)) : undefined
    if (takenMs !== undefined && takenMs < Date.now() - dayMs) await rm(join(folder, name), { force: true })
  }
}
