/**
 * Encodes messages between servers: a byte for the kind, the term, then the fields in the order given here. The messages
 * of one turn of the event loop are concatenated.
 */
import { ByteReader, ByteWriter, entryHeadBytes } from '../bytes.ts'
import type { CommitReport, Entry, LogIndex, Message } from '../core/types.ts'

/** The position in this list is the number on the wire, so new kinds must be appended. */
const kinds = [
  'append',
  'append-reply',
  'heartbeat',
  'heartbeat-reply',
  'vote',
  'vote-reply',
  'timeout-now',
  'read-index',
  'read-index-reply',
  'take-over',
] as const satisfies readonly Message['kind'][]

/** Upper limit for the size of a message without its entries. */
const messageBytesMax = 48
const reportBytes = 32

interface Frame {
  readonly messages: Buffer
  readonly reports?: Buffer
}

/** The reports of heartbeats have a field of their own; see raft.proto. Either all heartbeats have one, or none. */
export function encodeFrame(messages: readonly Message[]): Frame {
  let writer: ByteWriter | undefined
  for (const message of messages) {
    if (message.kind !== 'heartbeat' || !message.report) continue
    const { commit, ageMs, answered, sinceAnswerMs } = message.report
    writer ??= new ByteWriter(messages.length * reportBytes)
    for (const value of [commit, ageMs, answered, sinceAnswerMs]) writer.integer(value)
  }
  return { messages: encodeMessages(messages), ...(writer && { reports: writer.written() }) }
}

/** Returns undefined if anything is invalid. */
export function decodeFrame({ messages: bytes, reports }: Partial<Frame>): Message[] | undefined {
  const messages = bytes && decodeMessages(bytes)
  if (!messages || !reports?.length) return messages
  const reader = new ByteReader(reports)
  const whole = messages.map((each) =>
    each.kind === 'heartbeat' ? { ...each, report: readReport(reader) } : each,
  )
  return reader.ok && reader.atEnd ? whole : undefined
}

function readReport(reader: ByteReader): CommitReport {
  return {
    commit: reader.integer(),
    ageMs: reader.integer(),
    answered: reader.integer(),
    sinceAnswerMs: reader.integer(),
  }
}

export function encodeMessages(messages: readonly Message[]): Buffer {
  const writer = new ByteWriter(messages.reduce((sum, message) => sum + sizeOf(message), 0))
  for (const message of messages) {
    writer.byte(kinds.indexOf(message.kind))
    writer.integer(message.term)
    writeFields(writer, message)
  }
  return writer.written()
}

/** Returns undefined if anything is invalid. The data of the entries is not copied. */
export function decodeMessages(bytes: Buffer): Message[] | undefined {
  const reader = new ByteReader(bytes)
  const messages: Message[] = []
  while (!reader.atEnd) {
    const kind = kinds[reader.byte()]
    if (!kind) return undefined
    messages.push(readFields(reader, kind, reader.integer()))
    if (!reader.ok) return undefined
  }
  return messages
}

function sizeOf(message: Message): number {
  if (message.kind !== 'append') return messageBytesMax
  return message.entries.reduce((sum, { data }) => sum + entryHeadBytes + data.length, messageBytesMax)
}

function writeFields(writer: ByteWriter, message: Message): void {
  switch (message.kind) {
    case 'append':
      writer.integer(message.prevIndex)
      writer.integer(message.prevTerm)
      writer.integer(message.commit)
      writer.uint32(message.entries.length)
      for (const entry of message.entries) writer.entry(entry)
      return
    case 'append-reply':
      writer.flag(message.ok)
      writer.integer(message.matchIndex)
      writer.integer(message.hintIndex)
      return
    case 'heartbeat':
      writer.integer(message.commit)
      writer.integer(message.round)
      return
    case 'heartbeat-reply':
      writer.integer(message.round)
      return
    case 'vote':
      writer.integer(message.lastIndex)
      writer.integer(message.lastTerm)
      writer.flag(message.pre)
      writer.flag(message.transfer)
      return
    case 'vote-reply':
      writer.flag(message.pre)
      writer.flag(message.granted)
      return
    case 'timeout-now':
    case 'take-over':
      return
    case 'read-index':
      writer.integer(message.id)
      return
    case 'read-index-reply':
      writer.integer(message.id)
      writer.flag(message.index !== undefined)
      if (message.index !== undefined) writer.integer(message.index)
  }
}

/** The fields of an object literal are evaluated in the order written, and therefore read in this order. */
function readFields(reader: ByteReader, kind: Message['kind'], term: number): Message {
  switch (kind) {
    case 'append': {
      const prevIndex = reader.integer()
      return {
        kind,
        term,
        prevIndex,
        prevTerm: reader.integer(),
        commit: reader.integer(),
        entries: readEntries(reader, prevIndex + 1),
      }
    }
    case 'append-reply':
      return {
        kind,
        term,
        ok: reader.flag(),
        matchIndex: reader.integer(),
        hintIndex: reader.integer(),
      }
    case 'heartbeat':
      return { kind, term, commit: reader.integer(), round: reader.integer() }
    case 'heartbeat-reply':
      return { kind, term, round: reader.integer() }
    case 'vote':
      return {
        kind,
        term,
        lastIndex: reader.integer(),
        lastTerm: reader.integer(),
        pre: reader.flag(),
        transfer: reader.flag(),
      }
    case 'vote-reply':
      return { kind, term, pre: reader.flag(), granted: reader.flag() }
    case 'timeout-now':
    case 'take-over':
      return { kind, term }
    case 'read-index':
      return { kind, term, id: reader.integer() }
    case 'read-index-reply':
      return { kind, term, id: reader.integer(), index: reader.flag() ? reader.integer() : undefined }
  }
}

function readEntries(reader: ByteReader, first: LogIndex): Entry[] {
  const entries: Entry[] = []
  const count = reader.uint32()
  while (entries.length < count && reader.ok) entries.push(reader.entry(first + entries.length))
  return entries
}
