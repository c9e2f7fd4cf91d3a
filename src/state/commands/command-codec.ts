import { Packr, RESERVE_START_SPACE } from 'msgpackr'
import { firstLevel, gates } from '../../base/format-level.ts'
import type { Author } from '../author.ts'
import { Schema } from '../schema/schema.ts'
import type { Command } from './command.ts'
import { coreCommands, hasLevel4Service, isCoreType, otherNumbers } from './core-commands.ts'
import { registrationOf, rowOf } from './registration-row.ts'

const kvSet = coreCommands['kv-set'].number
const { timed, authored, registrationRow, registrationWithPorts, transactionWithPorts } = otherNumbers
const typesByByte = new Map<number, string>([
  ...Object.entries(coreCommands).map(([type, { number }]) => [number, type] as const),
  [registrationWithPorts, 'register'],
  [transactionWithPorts, 'transaction'],
])
type KvSetBody = [key: string, value: Buffer, flags: number | bigint, cas: number | undefined]

const timeBytes = 5
const authorStart = timeBytes + 3
const noTables = new Schema([])

const packr = new Packr({ useRecords: false })

/**
 * The same command always gives the same bytes. The caller may keep the buffer. `writtenAt` is in seconds since 1970, and
 * requires the level of `limit-key-versions`. `formatLevel` is that of the cluster. Commands of tables need the `schema`.
 */
export function encodeCommand(
  command: Command,
  writtenAt?: number,
  formatLevel = firstLevel,
  schema = noTables,
): Buffer {
  if (command.type === 'kv-set') {
    const { key, value, flags, cas } = command
    return encode(kvSet, [key, value, flags, cas] satisfies KvSetBody, writtenAt)
  }
  if (command.type === 'register' && formatLevel >= gates.registrationRows) {
    const row = rowOf(command)
    if (row) return encode(registrationRow, row, writtenAt)
  }
  const { type, ...body } = command
  if (hasLevel4Service(command))
    return encode(type === 'transaction' ? transactionWithPorts : registrationWithPorts, body, writtenAt)
  return encode((isCoreType(type) ? coreCommands[type] : schema.command(type)).number, body, writtenAt)
}

/** In seconds since 1970. Undefined if the entry does not have it. */
export function timeOf(bytes: Buffer): number | undefined {
  return bytes[0] === timed ? bytes.readUInt32BE(1) : undefined
}

export function authorOf(bytes: Buffer): Author | undefined {
  const end = commandStart(bytes)
  return end > timeBytes ? bytes.toString('utf8', authorStart, end) : undefined
}

function commandStart(bytes: Buffer): number {
  if (bytes[0] !== timed) return 0
  return bytes[timeBytes] === authored ? authorStart + bytes.readUInt16BE(timeBytes + 1) : timeBytes
}

/**
 * Values are slices of `bytes`. Throws if this version does not know the command: a server that skipped it
 * would diverge from its peers, so it must stop.
 */
export function decodeCommand(bytes: Buffer, schema = noTables): Command {
  const at = commandStart(bytes)
  const first = bytes[at] as number
  const body = { start: at + 1 }
  if (first === kvSet) {
    const [key, value, flags, cas]: KvSetBody = packr.unpack(bytes, body)
    return { type: 'kv-set', key, value, flags, cas }
  }
  if (first === registrationRow) return registrationOf(packr.unpack(bytes, body))
  const type = typesByByte.get(first) ?? schema.commandNumbered(first)?.type
  if (!type) {
    throw new Error(
      `the log contains a command of type ${first}, which this version does not support; update this server`,
    )
  }
  return { type, ...packr.unpack(bytes, body) }
}

function encode(type: number, body: unknown, writtenAt: number | undefined): Buffer {
  const at = writtenAt === undefined ? 0 : timeBytes
  const bytes = packr.pack(body, RESERVE_START_SPACE | (at + 1))
  if (writtenAt !== undefined) {
    bytes[0] = timed
    bytes.writeUInt32BE(writtenAt, 1)
  }
  bytes[at] = type
  return bytes
}

/** Requires `gates.authors`. Copies the entry, because the packer reserves at most 255 bytes before a body. */
export function withAuthor(timedEntry: Buffer, author: Author): Buffer {
  const length = Buffer.byteLength(author)
  const bytes = Buffer.allocUnsafe(timedEntry.length + authorStart - timeBytes + length)
  timedEntry.copy(bytes, 0, 0, timeBytes)
  bytes[timeBytes] = authored
  bytes.writeUInt16BE(length, timeBytes + 1)
  bytes.write(author, authorStart)
  timedEntry.copy(bytes, authorStart + length, timeBytes)
  return bytes
}
