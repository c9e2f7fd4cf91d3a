/**
 * The format of the log, version 2. Each write appends one record or several to a file that was filled with zeros
 * beforehand, so what follows the last record is known. A record begins at a multiple of 32 bytes, with a header that
 * therefore lies in a single sector:
 *
 *     checksum of the header, checksum of the rest, length of the rest, number of the write, whether more records follow
 */
import { crc32 } from 'node:zlib'
import { ByteReader, ByteWriter, entryHeadBytes } from '../bytes.ts'
import type { Entry, HardState, LogIndex, Term } from '../core/types.ts'

export interface Position {
  readonly index: LogIndex
  readonly term: Term
}

/** One write, or a part of it. */
export interface LogRecord {
  readonly hard: HardState
  readonly commit: LogIndex
  /** The last entry that was compacted. */
  readonly start: Position
  /** The entries replace everything that the log had after this one. */
  readonly previous: Position
  readonly entries: readonly Entry[]
}

/** An intact record in a file. */
export interface Frame {
  /** The sequence number of the write. */
  readonly number: number
  readonly isLast: boolean
  readonly body: Buffer
  readonly end: number
}

const unitBytes = 32
const headBytes = 24
const fixedBytes = 52
const sectorBytes = 512

const aligned = (bytes: number): number => Math.ceil(bytes / unitBytes) * unitBytes

/** Returns the bytes of a write, and where each of its records ends. */
export function encodeWrite(
  records: readonly LogRecord[],
  number: number,
): { readonly bytes: Buffer; readonly ends: readonly number[] } {
  const sizes = records.map(({ hard, entries }) => {
    const entryBytes = entries.reduce((sum, { data }) => sum + entryHeadBytes + data.length, 0)
    return headBytes + fixedBytes + Buffer.byteLength(hard.votedFor ?? '') + entryBytes
  })
  const writer = new ByteWriter(sizes.reduce((sum, size) => sum + aligned(size), 0))
  const ends: number[] = []
  for (const [place, record] of records.entries()) {
    const at = writer.position
    writer.position += headBytes
    writeBody(writer, record)
    const end = writer.position
    const body = writer.buffer.subarray(at + headBytes, end)
    writer.position = at + 4
    writer.uint32(crc32(body))
    writer.uint32(body.length)
    writer.integer(number)
    writer.uint32(place < records.length - 1 ? 1 : 0)
    writer.buffer.writeUInt32BE(crc32(writer.buffer.subarray(at + 4, at + headBytes)), at)
    writer.position = at + aligned(end - at)
    // Zeros would look like a sector that was never written.
    writer.buffer.fill(0xff, end, writer.position)
    ends.push(writer.position)
  }
  return { bytes: writer.buffer, ends }
}

function writeBody(writer: ByteWriter, { hard, commit, start, previous, entries }: LogRecord): void {
  writer.integer(hard.term)
  writer.integer(commit)
  for (const { index, term } of [start, previous]) {
    writer.integer(index)
    writer.integer(term)
  }
  writer.text(hard.votedFor ?? '')
  for (const entry of entries) writer.entry(entry)
}

/** Undefined if this version does not support a type of entry. The data of the entries is not copied. */
export function decodeRecord(body: Buffer): LogRecord | undefined {
  const reader = new ByteReader(body)
  const [term, commit] = [reader.integer(), reader.integer()]
  const start = { index: reader.integer(), term: reader.integer() }
  const previous = { index: reader.integer(), term: reader.integer() }
  const votedFor = reader.text() || undefined
  const entries: Entry[] = []
  while (reader.ok && !reader.atEnd) entries.push(reader.entry(previous.index + 1 + entries.length))
  return reader.ok ? { hard: { term, votedFor }, commit, start, previous, entries } : undefined
}

interface Head {
  readonly number: number
  readonly isLast: boolean
  readonly bodySum: number
  readonly bodyAt: number
  readonly bodyEnd: number
}

function headAt(bytes: Buffer, at: number): Head | undefined {
  const bodyAt = at + headBytes
  if (bodyAt > bytes.length) return undefined
  const reader = new ByteReader(bytes.subarray(at, bodyAt))
  if (reader.uint32() !== crc32(bytes.subarray(at + 4, bodyAt))) return undefined
  const bodySum = reader.uint32()
  const bodyEnd = bodyAt + reader.uint32()
  return { number: reader.integer(), isLast: reader.uint32() === 0, bodySum, bodyAt, bodyEnd }
}

export function frameAt(bytes: Buffer, at: number): Frame | undefined {
  const head = headAt(bytes, at)
  if (!head || head.bodyEnd > bytes.length) return undefined
  const { number, isLast, bodySum, bodyAt, bodyEnd } = head
  const body = bytes.subarray(bodyAt, bodyEnd)
  return crc32(body) === bodySum ? { number, isLast, body, end: at + aligned(bodyEnd - at) } : undefined
}

/**
 * What follows the last intact record of a file. Each write is durable before the next one begins, so a crash can only cut the last one
 * short. A torn write lacks a sector.
 */
export function restAfter(bytes: Buffer, at: number, number: number): 'nothing' | 'cut short' | 'damaged' {
  const end = endOfContent(bytes, at)
  if (end === at) return 'nothing'
  for (let later = at + unitBytes; later < end; later += unitBytes) {
    const frame = frameAt(bytes, later)
    if (frame && frame.number > number) return 'damaged'
  }
  const to = headAt(bytes, at)?.bodyEnd ?? at + headBytes
  // A file has its size before it is used, so no crash makes it end within a record.
  if (to > bytes.length) return 'damaged'
  return lacksSector(bytes, at, to) ? 'cut short' : 'damaged'
}

/** The record after which the file has only zeros, whatever lies before it. Undefined if that one is not intact. */
export function lastFrame(bytes: Buffer): Frame | undefined {
  const end = endOfContent(bytes, 0)
  for (let at = 0; at < end;) {
    const frame = frameAt(bytes, at)
    if (frame && frame.end >= end) return frame
    at = frame?.end ?? at + unitBytes
  }
  return undefined
}

/** Where the file's zero fill begins. */
export function endOfContent(bytes: Buffer, from: number): number {
  let end = bytes.length
  while (end > from && bytes[end - 1] === 0) end -= 1
  return end
}

function lacksSector(bytes: Buffer, from: number, to: number): boolean {
  for (let at = from; at < to; at += sectorBytes - (at % sectorBytes)) {
    const end = at + sectorBytes - (at % sectorBytes)
    if (bytes.subarray(at, end).every((byte) => byte === 0)) return true
  }
  return false
}
