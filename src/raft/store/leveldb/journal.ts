/**
 * LevelDB writes new data to `NNNNNN.log` files first. When it opens a database, it silently skips damaged records in
 * them, so acknowledged writes could disappear. This code checks the files beforehand. It distinguishes damage from a
 * write that a crash cut short, which was never acknowledged.
 *
 * Format (LevelDB's `log_format.md`): blocks of 32 KiB contain fragments, which never cross a block boundary. A
 * fragment is a masked CRC32C, a length of 2 bytes (both little-endian), a type and the payload.
 */
import { readFile, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { maskedCrc32c } from './crc32c.ts'

const blockBytes = 32_768
const headBytes = 7
const sectorBytes = 512
/** A shorter run of zeros does not prove that a sector was never written. */
const zerosMin = 8

const fragmentType = { whole: 1, first: 2, middle: 3, last: 4 }

interface Fragment {
  readonly at: number
  readonly end: number
  readonly isIntact: boolean
}

/** Returns the file and position of the first damaged write, or undefined if there is no damage. */
export async function findJournalDamage(folder: string): Promise<string | undefined> {
  for (const name of await journalsIn(folder)) {
    const at = damageIn(await readFile(join(folder, name)))
    if (at !== undefined) return `${name} is damaged at byte ${at}`
  }
  return undefined
}

/**
 * Returns the name of the manifest, which has the same format and lists
 * the tables. Undefined if there is none yet.
 */
export async function manifestIn(folder: string): Promise<string | undefined> {
  const names = await readdir(folder)
  return names.includes('CURRENT') ? (await readFile(join(folder, 'CURRENT'), 'utf8')).trim() : undefined
}

async function journalsIn(folder: string): Promise<string[]> {
  const manifest = await manifestIn(folder)
  return (await readdir(folder)).filter((name) => name === manifest || /^\d+\.log$/.test(name)).toSorted()
}

/** Returns the start of the first damaged fragment. A write cut short at the end does not count as damage. */
function damageIn(journal: Buffer): number | undefined {
  for (const { at, end, isIntact } of fragmentsOf(journal)) {
    if (!isIntact) return isCutShort(journal, at, end) ? undefined : at
  }
  return undefined
}

/** Returns the records up to the first damaged fragment. */
export function* recordsOf(journal: Buffer): Generator<Buffer> {
  let parts: Buffer[] = []
  for (const { at, end, isIntact } of fragmentsOf(journal)) {
    if (!isIntact) return
    parts.push(journal.subarray(at + headBytes, end))
    const type = journal[at + 6]
    if (type !== fragmentType.whole && type !== fragmentType.last) continue
    yield Buffer.concat(parts)
    parts = []
  }
}

/** Ends with the first damaged fragment, since the start of the next one is unknown. */
function* fragmentsOf(journal: Buffer): Generator<Fragment> {
  let at = 0
  while (at + headBytes <= journal.length) {
    const blockEnd = endOfBlock(journal, at)
    if (blockEnd - at < headBytes) {
      at = blockEnd
      continue
    }
    const end = at + headBytes + journal.readUInt16LE(at + 4)
    const isIntact = end <= blockEnd && hasValidChecksum(journal, at, end)
    yield { at, end, isIntact }
    if (!isIntact) return
    at = end
  }
}

function endOfBlock(journal: Buffer, at: number): number {
  return Math.min(at - (at % blockBytes) + blockBytes, journal.length)
}

/** Each write is synced before the next one starts, so only the last can be cut short. */
function isCutShort(journal: Buffer, at: number, end: number): boolean {
  if (anotherWriteBegins(journal, at + 1)) return false
  if (hasUnwrittenSector(journal, at)) return true
  // The checksum does not cover the length. If the rest of the file is a
  // valid fragment, only the length is damaged.
  return end > journal.length && !hasValidChecksum(journal, at, journal.length)
}

function anotherWriteBegins(journal: Buffer, from: number): boolean {
  for (let at = from; at + headBytes <= journal.length; at++) {
    const type = journal[at + 6]
    if (type !== fragmentType.whole && type !== fragmentType.first) continue
    const end = at + headBytes + journal.readUInt16LE(at + 4)
    if (end <= endOfBlock(journal, at) && hasValidChecksum(journal, at, end)) return true
  }
  return false
}

/** After a power loss, the file may have its new length but contain zeros where a sector was not written. */
function hasUnwrittenSector(journal: Buffer, from: number): boolean {
  let at = from
  while (at < journal.length) {
    const end = Math.min(at - (at % sectorBytes) + sectorBytes, journal.length)
    if (end - at >= zerosMin && journal.subarray(at, end).every((byte) => byte === 0)) return true
    at = end
  }
  return false
}

function hasValidChecksum(journal: Buffer, at: number, end: number): boolean {
  return maskedCrc32c(journal, at + 6, end) === journal.readUInt32LE(at)
}
