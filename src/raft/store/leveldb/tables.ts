/**
 * LevelDB keeps older data in tables, `NNNNNN.ldb`, and trusts their content. A single wrong bit can crash the process
 * with nothing but an assertion. This code checks the tables beforehand.
 *
 * A table (LevelDB's `table_format.md`) is a sequence of blocks, each followed by a type and a masked CRC32C. Its
 * footer points to two index blocks, which point to all others. Only tables listed in the manifest count. After a
 * crash the directory may contain others that are incomplete.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { maskedCrc32c } from './crc32c.ts'
import { manifestIn, recordsOf } from './journal.ts'
import { Varints } from './varints.ts'

const footerBytes = 48
const magic = Buffer.from('57fb808b247547db', 'hex')

interface Block {
  readonly from: number
  readonly to: number
}

/** Returns the file and position of the first damaged block, or undefined if there is no damage. */
export async function findTableDamage(folder: string): Promise<string | undefined> {
  for (const number of await tablesIn(folder)) {
    const name = `${String(number).padStart(6, '0')}.ldb`
    const at = damageIn(await readFile(join(folder, name)))
    if (at !== undefined) return `${name} is damaged near byte ${at}`
  }
  return undefined
}

async function tablesIn(folder: string): Promise<ReadonlySet<number>> {
  const tables = new Set<number>()
  const manifest = await manifestIn(folder)
  if (manifest === undefined) return tables
  for (const record of recordsOf(await readFile(join(folder, manifest))))
    readEdit(new Varints(record), tables)
  return tables
}

/** Reads a manifest record. Each field starts with a number for its kind. */
function readEdit(fields: Varints, tables: Set<number>): void {
  while (!fields.atEnd) {
    const kind = fields.next()
    if (kind === 1) {
      fields.skip(fields.next())
    } else if (kind === 5) {
      fields.next()
      fields.skip(fields.next())
    } else if (kind === 6) {
      fields.next()
      tables.delete(fields.next())
    } else if (kind === 7) {
      fields.next()
      tables.add(fields.next())
      fields.next()
      fields.skip(fields.next())
      fields.skip(fields.next())
    } else {
      fields.next()
    }
  }
}

/** Returns the start of the first damaged block. */
function damageIn(table: Buffer): number | undefined {
  const footer = table.subarray(-footerBytes)
  if (!footer.subarray(-magic.length).equals(magic)) return Math.max(0, table.length - footerBytes)
  const ends = new Varints(footer)
  for (const index of [nextBlock(ends), nextBlock(ends)]) {
    if (!isIntact(table, index)) return index.from
    // Older versions compressed their blocks.
    if (table[index.to] !== 0) continue
    const damaged = blocksIn(table, index).find((block) => !isIntact(table, block))
    if (damaged) return damaged.from
  }
  return undefined
}

function nextBlock(numbers: Varints): Block {
  const from = numbers.next()
  return { from, to: from + numbers.next() }
}

function isIntact(table: Buffer, { from, to }: Block): boolean {
  const sumAt = to + 1
  return sumAt + 4 <= table.length && maskedCrc32c(table, from, sumAt) === table.readUInt32LE(sumAt)
}

/**
 * An index block is a list of keys and values, and each value points to a block. An array of
 * offsets follows, with its length at the end.
 */
function blocksIn(table: Buffer, { from, to }: Block): Block[] {
  const restarts = table.readUInt32LE(to - 4)
  const entries = new Varints(table.subarray(from, to - 4 - 4 * restarts))
  const blocks: Block[] = []
  while (!entries.atEnd) {
    entries.next()
    const keyBytes = entries.next()
    entries.next()
    entries.skip(keyBytes)
    blocks.push(nextBlock(entries))
  }
  return blocks
}
