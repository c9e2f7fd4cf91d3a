/** Replaces files atomically: readers see either the old or the new text, even after a power failure. */
import { rename as renameThen, renameSync, rmSync, writeFile as writeFileThen, writeFileSync } from 'node:fs'
import { open, rm } from 'node:fs/promises'
import { promisify } from 'node:util'
import { system } from '../system.ts'

// These use half the CPU time of `node:fs/promises`, which matters when a thousand services register concurrently.
const [rename, writeFile] = [promisify(renameThen), promisify(writeFileThen)]

/** By default, only the owner can read the file. */
export async function replaceFile(path: string, text: string, mode = 0o600): Promise<void> {
  const temporary = `${path}.new`
  try {
    await writeFile(temporary, text, { mode, flush: true })
    await system.files.retryWhileOpen(() => rename(temporary, path))
  } catch (error) {
    // On a full disk, a partial file would use up the last free space.
    await rm(temporary, { force: true })
    throw error
  }
}

/** Replaces a file with secrets outside the data directory. On Windows this blocks the event loop for a moment. */
export async function replacePrivateFile(path: string, text: string): Promise<void> {
  system.files.preparePrivateFile(`${path}.new`)
  await replaceFile(path, text)
}

/** Only for agent startup and CLI commands, because a stalled disk blocks the event loop. */
export function replaceFileSync(path: string, text: string): void {
  const temporary = `${path}.new`
  try {
    writeFileSync(temporary, text, { mode: 0o600, flush: true })
    system.files.retryWhileOpenSync(() => renameSync(temporary, path))
  } catch (error) {
    rmSync(temporary, { force: true })
    throw error
  }
}

/** A new file name survives a power failure only if its directory was synced. */
export async function syncFolder(path: string): Promise<void> {
  if (!system.files.syncsFolders) return
  const handle = await open(path, 'r')
  try {
    await handle.sync()
  } finally {
    await handle.close()
  }
}
