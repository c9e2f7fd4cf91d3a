import { Packr, RESERVE_START_SPACE } from 'msgpackr'
import { stampKeyBytes } from '../../domain/stamp-key.ts'
import type { Author } from '../author.ts'
import { Schema } from '../schema/schema.ts'
import type { Command, RegisterCommand } from './command.ts'
import { coreCommands, hasLevel4Service, isCoreType, otherNumbers } from './core-commands.ts'
import { registrationOf, rowOf, type RegistrationRow } from './registration-row.ts'

const kvSet = coreCommands['kv-set'].number
const {
  timed,
  authored,
  stamped,
  agentRegistration,
  registrationRow,
  registrationWithPorts,
  transactionWithPorts,
} = otherNumbers
const typesByByte = new Map<number, string>([
  ...Object.entries(coreCommands).map(([type, { number }]) => [number, type] as const),
  [registrationWithPorts, 'register'],
  [transactionWithPorts, 'transaction'],
])
type KvSetBody = [key: string, value: Buffer, flags: number | bigint, cas: number | undefined]
type AgentRegistrationBody = [keepsTags: boolean, registration: RegistrationRow | RegisterCommand]

const timeBytes = 5
const authorStart = timeBytes + 3
const recordIdStart = stampKeyBytes + 2
/** The longest ID is the name of an auth method, with 128 characters. */
const recordIdBytesMax = 200
const noTables = new Schema([])

export interface EntryStamp {
  /** One character for each byte. */
  readonly key: string
  readonly recordId: string
}

const packr = new Packr({ useRecords: false })

/**
 * The same command always gives the same bytes. The caller may keep the buffer. `writtenAt` is in seconds since 1970.
 * Commands of tables need the `schema`, and a `stamp` needs `writtenAt`.
 */
export function encodeCommand(
  command: Command,
  writtenAt?: number,
  schema = noTables,
  stamp?: EntryStamp,
): Buffer {
  if (command.type === 'kv-set') {
    const { key, value, flags, cas } = command
    return encode(kvSet, [key, value, flags, cas] satisfies KvSetBody, writtenAt, stamp)
  }
  if (command.type === 'register' && command.byAgent) {
    const body: AgentRegistrationBody = [command.byAgent === 'keep-tags', rowOf(command) ?? command]
    return encode(agentRegistration, body, writtenAt, stamp)
  }
  if (command.type === 'register') {
    const row = rowOf(command)
    if (row) return encode(registrationRow, row, writtenAt, stamp)
  }
  const { type, ...body } = command
  if (hasLevel4Service(command))
    return encode(
      type === 'transaction' ? transactionWithPorts : registrationWithPorts,
      body,
      writtenAt,
      stamp,
    )
  return encode((isCoreType(type) ? coreCommands[type] : schema.command(type)).number, body, writtenAt, stamp)
}

/** In seconds since 1970. Undefined if the entry does not have it. */
export function timeOf(bytes: Buffer): number | undefined {
  return bytes[0] === timed ? bytes.readUInt32BE(1) : undefined
}

export function authorOf(bytes: Buffer): Author | undefined {
  const end = stampStart(bytes)
  return end > timeBytes ? bytes.toString('utf8', authorStart, end) : undefined
}

export function stampOf(bytes: Buffer): EntryStamp | undefined {
  const at = stampStart(bytes)
  if (bytes[at] !== stamped) return undefined
  const key = bytes.toString('latin1', at + 1, at + 1 + stampKeyBytes)
  return { key, recordId: bytes.toString('utf8', at + recordIdStart, commandStart(bytes)) }
}

function commandStart(bytes: Buffer): number {
  const at = stampStart(bytes)
  return bytes[at] === stamped ? at + recordIdStart + bytes.readUInt8(at + recordIdStart - 1) : at
}

function stampStart(bytes: Buffer): number {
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
  if (first === agentRegistration) {
    const [keepsTags, given]: AgentRegistrationBody = packr.unpack(bytes, body)
    return Array.isArray(given)
      ? { ...registrationOf(given), byAgent: keepsTags ? 'keep-tags' : 'set-tags' }
      : given
  }
  const type = typesByByte.get(first) ?? schema.commandNumbered(first)?.type
  if (!type) {
    throw new Error(
      `the log contains a command of type ${first}, which this version does not support; update this server`,
    )
  }
  return { type, ...packr.unpack(bytes, body) }
}

function encode(type: number, body: unknown, writtenAt?: number, stamp?: EntryStamp): Buffer {
  const idBytes = stamp ? Buffer.byteLength(stamp.recordId) : 0
  if (idBytes > recordIdBytesMax) throw new Error(`a record ID of ${idBytes} bytes does not fit in a stamp`)
  const at = writtenAt === undefined ? 0 : timeBytes + (stamp ? recordIdStart + idBytes : 0)
  const bytes = packr.pack(body, RESERVE_START_SPACE | (at + 1))
  if (writtenAt !== undefined) {
    bytes[0] = timed
    bytes.writeUInt32BE(writtenAt, 1)
  }
  if (stamp) {
    bytes[timeBytes] = stamped
    bytes.write(stamp.key, timeBytes + 1, 'latin1')
    bytes[timeBytes + recordIdStart - 1] = idBytes
    if (idBytes > 0) bytes.write(stamp.recordId, timeBytes + recordIdStart)
  }
  bytes[at] = type
  return bytes
}

/** Copies the entry, because the packer reserves at most 255 bytes before a body. */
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
