import { copyFile, mkdir, rename, rm } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { syncFolder } from '../../system/files/replace-file.ts'
import { systemShortage } from '../store-errors.ts'

/** The directory for files that a repair quarantines. It retains the files of the last repair, if the disk has room. */
export class DamagedFiles {
  readonly folder: string
  #prepared: Promise<unknown> | undefined

  constructor(logFolder: string) {
    this.folder = join(logFolder, 'damaged')
  }

  async move(path: string): Promise<void> {
    await this.#keep(path, rename)
    await rm(path, { force: true })
    await syncFolder(dirname(path))
  }

  copy(path: string): Promise<void> {
    return this.#keep(path, copyFile)
  }

  async #keep(path: string, transfer: (from: string, to: string) => Promise<void>): Promise<void> {
    try {
      await (this.#prepared ??= rm(this.folder, { recursive: true, force: true }).then(() =>
        mkdir(this.folder),
      ))
      await transfer(path, join(this.folder, basename(path)))
    } catch (error) {
      if (systemShortage(error) !== 'disk-full') throw error
    }
  }
}
