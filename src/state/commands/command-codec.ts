import { Packr, RESERVE_START_SPACE } from 'msgpackr'
import { firstLevel } from '../../base/format-level.ts'
import { Schema } from '../schema/schema.ts'
import type { Command } from './command.ts'
import { coreCommands, hasNamedPorts, isCoreType, otherNumbers } from './core-commands.ts'
import { registrationOf, rowOf } from './registration-row.ts'

const kvSet = coreCommands['kv-set'].number
const { timed, registrationRow, registrationWithPorts, transactionWithPorts } = otherNumbers
const typesByByte = new Map<number, string>([
  ...Object.entries(coreCommands).map(([type, { number }]) => [number, type] as const),
  [registrationWithPorts, 'register'],
  [transactionWithPorts, 'transaction'],
])
type KvSetBody = [key: string, value: Buffer, flags: number | bigint, cas: number | undefined]

const timeBytes = 5
const registrationRowLevel = 3
const noTables = new Schema([])

const packr = new Packr({ useRecords: false })
const afterFirstByte = { start: 1 }
const afterTime = { start: timeBytes + 1 }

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
  if (command.type === 'register' && formatLevel >= registrationRowLevel) {
    const row = rowOf(command)
    if (row) return encode(registrationRow, row, writtenAt)
  }
  const { type, ...body } = command
  if (hasNamedPorts(command))
    return encode(type === 'transaction' ? transactionWithPorts : registrationWithPorts, body, writtenAt)
  return encode((isCoreType(type) ? coreCommands[type] : schema.command(type)).number, body, writtenAt)
}

/** In seconds since 1970. Undefined if the entry does not have it. */
export function timeOf(bytes: Buffer): number | undefined {
  return bytes[0] === timed ? bytes.readUInt32BE(1) : undefined
}

/**
 * Values are slices of `bytes`. Throws if this version does not know the command: a server that skipped it
 * would diverge from its peers, so it must stop.
 */
export function decodeCommand(bytes: Buffer, schema = noTables): Command {
  const isTimed = bytes[0] === timed
  const first = bytes[isTimed ? timeBytes : 0] as number
  const body = isTimed ? afterTime : afterFirstByte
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
