/** The LevelDB directory of the log. Only one process can open it at a time. */
import { chmod, mkdir, readdir, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Level } from 'level'
import { noteNativeFiles } from '../../../system/child-process.ts'
import { damaged } from '../log-errors.ts'
import { findJournalDamage } from './journal.ts'
import { libraryFolders } from './library-folders.ts'
import { refillReserve, releaseReserve } from './reserve.ts'
import { findTableDamage } from './tables.ts'

/** The types of `level` only cover what browsers support. */
export type Database = Level<Buffer, Buffer> & { compactRange(start: Buffer, end: Buffer): Promise<void> }

export type Operation =
  | { readonly type: 'put'; readonly key: Buffer; readonly value: Buffer }
  | { readonly type: 'del'; readonly key: Buffer }

export async function openDatabase(folder: string): Promise<Database> {
  libraryFolders.paths.add(dirname(folder))
  // This loads native code, which client agents do not need.
  const { Level: Storage } = await import('level')
  noteNativeFiles()
  await mkdir(folder, { recursive: true })
  await hideFromOthers(folder)
  // LevelDB itself would skip damage or crash because of it. The directory is not locked yet, so the first check may have raced with
  // another process.
  const damage = (await findDamage(folder)) && (await findDamage(folder))
  if (damage) throw damaged(folder, damage)
  const database = new Storage(folder, {
    keyEncoding: 'buffer',
    valueEncoding: 'buffer',
    // Larger than the default, so that bursts of writes do not wait for
    // compaction. Twice as much would take more disk.
    writeBufferSize: 8_388_608,
    // `tables.ts` only reads uncompressed blocks.
    compression: false,
  }) as Database
  for (;;) {
    try {
      await database.open()
      break
    } catch (error) {
      const isFull = /No space left|quota exceeded/i.test(String((error as Error).cause))
      if (!isFull || !(await releaseReserve(folder))) throw error
    }
  }
  await refillReserve(folder)
  return database
}

/** The paths of the files that hold the content. The lock is not among them. */
export async function databaseFiles(folder: string): Promise<readonly string[]> {
  const names = (await readdir(folder)).filter((name) => /^(CURRENT|MANIFEST-\d+|\d+\.(log|ldb))$/.test(name))
  return names.map((name) => join(folder, name))
}

async function findDamage(folder: string): Promise<string | undefined> {
  try {
    return (await findJournalDamage(folder)) ?? (await findTableDamage(folder))
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'EIO') return message
    throw error
  }
}

/** The log contains secrets, and LevelDB creates files that every user may read. Group access is kept for backups. */
async function hideFromOthers(folder: string): Promise<void> {
  const { mode } = await stat(folder)
  // Some volumes belong to another user, or have no permissions.
  if (mode & 0o007) await chmod(folder, mode & 0o7770).catch(() => {})
}
