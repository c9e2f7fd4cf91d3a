/**
 * Encodes the records of the log. A block holds the entries of one write as a single value, which is up to twice as
 * fast as one value per entry. Every record starts with the CRC32 of the rest.
 */
import { crc32 } from 'node:zlib'
import { ByteReader, ByteWriter, entryHeadBytes } from '../bytes.ts'
import type { Entry, HardState, LogIndex, ServerId } from '../core/types.ts'
import type { Position } from './log-record.ts'

/**
 * Longer writes are split into several blocks, so that reading one entry never means reading a whole burst.
 */
const blockBytesMax = 262_144

export interface StateRecord {
  readonly hard: HardState
  readonly commit: LogIndex
  /** Index of the last entry when this record was written. */
  readonly lastIndex: LogIndex
}

export interface IdentityRecord {
  readonly format: number
  readonly node: ServerId
  readonly cluster: string
}

/** Splits contiguous entries into blocks. */
export function* blocksOf(entries: readonly Entry[]): Generator<readonly Entry[]> {
  let start = 0
  let bytes = 0
  for (let next = 0; next < entries.length; next++) {
    const size = entryHeadBytes + (entries[next] as Entry).data.length
    if (next > start && bytes + size > blockBytesMax) {
      yield entries.slice(start, next)
      start = next
      bytes = 0
    }
    bytes += size
  }
  if (start < entries.length) yield start === 0 ? entries : entries.slice(start)
}

/** Returns undefined if the bytes are damaged. The data of the entries is not copied. */
export function decodeBlock(value: Buffer): Entry[] | undefined {
  const reader = verify(value)
  if (!reader) return undefined
  const entries: Entry[] = []
  let index = reader.integer()
  while (reader.ok && !reader.atEnd) entries.push(reader.entry(index++))
  return reader.ok && entries.length > 0 ? entries : undefined
}

export function decodeState(value: Buffer): StateRecord | undefined {
  const reader = verify(value)
  if (!reader) return undefined
  const term = reader.integer()
  const commit = reader.integer()
  const lastIndex = reader.integer()
  const votedFor = reader.text() || undefined
  return reader.ok && reader.atEnd ? { hard: { term, votedFor }, commit, lastIndex } : undefined
}

export function decodeStart(value: Buffer): Position | undefined {
  const reader = verify(value)
  if (!reader) return undefined
  const start = { index: reader.integer(), term: reader.integer() }
  return reader.ok && reader.atEnd ? start : undefined
}

export function encodeIdentity({ format, node, cluster }: IdentityRecord): Buffer {
  const writer = begin(16 + Buffer.byteLength(node) + Buffer.byteLength(cluster))
  writer.uint32(format)
  writer.text(node)
  writer.text(cluster)
  return seal(writer)
}

export function decodeIdentity(value: Buffer): IdentityRecord | undefined {
  const reader = verify(value)
  if (!reader) return undefined
  const identity = { format: reader.uint32(), node: reader.text(), cluster: reader.text() }
  return reader.ok ? identity : undefined
}

/** True if the record is unchanged, even if this version cannot decode it. */
export function isIntact(value: Buffer): boolean {
  return verify(value) !== undefined
}

/** Reserves room for the checksum, which `seal` fills in. */
export function begin(size: number): ByteWriter {
  const writer = new ByteWriter(size)
  writer.uint32(0)
  return writer
}

export function seal(writer: ByteWriter): Buffer {
  const value = writer.written()
  value.writeUInt32BE(crc32(value.subarray(4)))
  return value
}

function verify(value: Buffer): ByteReader | undefined {
  const reader = new ByteReader(value)
  const sum = reader.uint32()
  return reader.ok && sum === crc32(value.subarray(4)) ? reader : undefined
}
