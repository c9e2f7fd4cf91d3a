/** LevelDB writes a few small files whenever it is opened. A filler file reserves space for them on a full disk. */
import { randomBytes } from 'node:crypto'
import { appendFile, stat, truncate } from 'node:fs/promises'
import { join } from 'node:path'

const reserveBytes = 262_144
/** Another process may take the released space, so some is held back for further attempts. */
const stepBytes = 65_536

const pathIn = (folder: string): string => join(folder, 'reserve')

async function sizeIn(folder: string): Promise<number> {
  return (await stat(pathIn(folder)).catch(() => undefined))?.size ?? 0
}

/** Returns false if there is nothing left. */
export async function releaseReserve(folder: string): Promise<boolean> {
  const size = await sizeIn(folder)
  if (size > 0) await truncate(pathIn(folder), Math.max(0, size - stepBytes))
  return size > 0
}

/** Reserves as much as is available. Zeros would take no space on a compressing file system. */
export async function refillReserve(folder: string): Promise<void> {
  const missing = reserveBytes - (await sizeIn(folder))
  if (missing > 0) await appendFile(pathIn(folder), randomBytes(missing), { mode: 0o640 }).catch(() => {})
}
