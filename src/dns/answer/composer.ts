/** Composes reply messages: selects rows, respects size limits and copies records. */
import type { Random } from '../../base/random.ts'
import { chooseOne, pointerPlaceholder, type Answer, type Row, type Target } from './answer.ts'
import { tcpBytesMax } from './limits.ts'
import { plainUdpBytes, recordType, type Question } from './message.ts'
import { questionAt } from './name.ts'
import { soaSerialFromEnd } from './records.ts'
import { Ring } from './ring.ts'
import type { Weights } from './weights.ts'
import type { DnsConfig } from '../../config/dns.ts'

const udpBytesMax = 65_507
/** Compression pointers cannot address positions beyond this. */
const pointerMax = 0x3fff
const optBytes = 11
/** Size of owner, type, class, TTL, length and an address. */
const recordBytesMin = 16

const flags = { response: 0x80, authoritative: 0x04, truncated: 0x02, recursive: 0x80 } as const
/** The opcode and the "recursion desired" flag are copied from the query. */
const keptFlags = 0x79

export class Composer {
  readonly #settings: DnsConfig
  readonly #random: Random
  readonly #out = Buffer.allocUnsafeSlow(tcpBytesMax)
  #at = 0
  #message = 0
  #questionEnd = 0
  #nowS = 0
  /** Number of records in the additional section. */
  #others = 0
  /** The rows of this message that have targets, and the positions of their names. */
  readonly #pointing: Row[] = []
  readonly #namesAt: number[] = []
  #pointingCount = 0

  constructor(settings: DnsConfig, random: Random) {
    this.#settings = settings
    this.#random = random
  }

  /** Creates a reply without records. If the question could not be read, it is omitted. */
  refuse(packet: Buffer, code: number, question: Question): Buffer {
    this.#begin(packet, question.end)
    this.#out[2] = flags.response | ((packet[2] as number) & keptFlags)
    this.#out[3] = (code & 0x0f) | this.#recursion()
    this.#writeUint16(4, question.end > questionAt ? 1 : 0)
    if (question.udpBytesMax > 0) this.#addOpt(packet, question, { isForCaller: false, code })
    this.#writeUint16(10, this.#others)
    return Buffer.from(this.#out.subarray(0, this.#at))
  }

  /** `nowS` is the current time in seconds, for the serial of SOA records. */
  compose(
    packet: Buffer,
    question: Question,
    given: Answer,
    { isTcp, nowS }: { isTcp: boolean; nowS: number },
  ): Buffer {
    const answer = chooseOne(given, this.#random)
    const bytesMax = isTcp
      ? tcpBytesMax
      : Math.min(Math.max(question.udpBytesMax, plainUdpBytes), udpBytesMax)
    this.#nowS = nowS
    const options = question.udpBytesMax > 0 ? optBytes + question.subnetBytes : 0
    this.#begin(packet, question.end)
    const limit = bytesMax - options
    const leading = this.#addRows(answer.lead, limit)
    const isPlain = !isTcp && bytesMax === plainUdpBytes
    const most = Math.min(answer.rows.length, answer.rowsMax)
    const rowsMax =
      isPlain && answer.isShortened ? Math.min(most, this.#settings.udpAnswerLimit - leading) : most
    const count =
      answer.rowWeights && !answer.isOrdered
        ? this.#addDrawn(answer.rowWeights, rowsMax, limit)
        : (this.#addAll(answer, rowsMax, limit) ?? this.#addSome(answer, rowsMax, limit))
    this.#writeUint16(6, leading + count)
    this.#others += this.#addRecords(answer.additional, limit)
    if (options > 0) this.#addOpt(packet, question, answer)
    this.#writeUint16(10, this.#others)
    const isCut = leading < answer.lead.length || count < most
    // An empty reply without this flag would mean that there are no records.
    const isTruncated = isCut && (this.#settings.enableTruncate || leading + count === 0)
    this.#out[2] =
      flags.response |
      ((packet[2] as number) & keptFlags) |
      (answer.authoritative ? flags.authoritative : 0) |
      (isTruncated ? flags.truncated : 0)
    this.#out[3] = answer.code | this.#recursion()
    return Buffer.from(this.#out.subarray(0, this.#at))
  }

  #recursion(): number {
    return this.#settings.recursors.length > 0 ? flags.recursive : 0
  }

  #begin(packet: Buffer, end: number): void {
    packet.copy(this.#out, 0, 0, end)
    this.#out.fill(0, 6, questionAt)
    this.#at = end
    this.#questionEnd = end
    this.#message++
    this.#others = 0
    this.#pointingCount = 0
  }

  /** Adds rows until the message is full. Returns their number. */
  #addRows(rows: readonly Row[], limit: number): number {
    for (let index = 0; index < rows.length; index++) {
      const row = rows[index] as Row
      if (this.#at + row.record.length > limit) return index
      this.#addRow(row)
    }
    return rows.length
  }

  /** The usual case: all rows fit, with all records of their targets. Returns undefined if they do not. */
  #addAll(answer: Answer, rowsMax: number, limit: number): number | undefined {
    const { rows, isOrdered, tiedRows, authority } = answer
    if (tiedRows > 1) return undefined
    const { length } = rows
    if (length < 2 || rowsMax < length || authority.length > 0 || this.#settings.disableCompression) {
      return undefined
    }
    const room = Math.min(limit, pointerMax) - this.#at
    if (length * recordBytesMin > room) return undefined
    if (!answer.ring || (answer.ring.isExhausted && !isOrdered)) {
      if (!isOrdered) this.#shuffle(rows, length)
      answer.ring = new Ring(rows)
    }
    const { ring } = answer
    if (ring.bytes > room) return undefined
    ring.copyTo(this.#out, this.#at, isOrdered ? 0 : this.#random.below(length))
    this.#at += ring.bytes
    this.#others = ring.otherCount
    return length
  }

  /** Adds as many rows as fit, then the records of their targets. */
  #addSome({ rows, isOrdered, tiedRows, authority }: Answer, rowsMax: number, limit: number): number {
    const most = Math.max(rowsMax, 0)
    this.#shuffle(rows, most, isOrdered ? tiedRows : rows.length)
    let room = limit - this.#at
    for (const { record } of authority) room -= record.length
    const isBrief = most < rows.length || !fits(rows, most, room)
    const count = isBrief ? countThatFits(rows, most, room) : most
    for (let index = 0; index < count; index++) this.#addRow(rows[index] as Row)
    this.#writeUint16(8, this.#addRows(authority, limit))
    this.#others = this.#addTargets(limit, isBrief)
    return count
  }

  /** Adds as many addresses as fit, drawn by their weights. */
  #addDrawn(weights: Weights<Row>, rowsMax: number, limit: number): number {
    const most = Math.min(rowsMax, Math.floor((limit - this.#at) / recordBytesMin))
    return this.#addRows(weights.draw(most, this.#random), limit)
  }

  /** Moves a random selection of `count` of the first `length` rows to the front. */
  #shuffle(rows: Row[], count: number, length = rows.length): void {
    for (let index = 0; index < count && index < length - 1; index++) {
      const other = index + this.#random.below(length - index)
      const moved = rows[other] as Row
      rows[other] = rows[index] as Row
      rows[index] = moved
    }
  }

  #addRow(row: Row): void {
    if (row.target) {
      this.#pointing[this.#pointingCount] = row
      this.#namesAt[this.#pointingCount++] = this.#at + row.targetAt
    }
    this.#copy(row.record)
    if (row.isDated) this.#out.writeUInt32BE(this.#nowS, this.#at - soaSerialFromEnd)
  }

  /**
   * Adds the records of the targets as long as there is space, since they are optional. With
   * `isBrief`, each target gets a single address.
   */
  #addTargets(limit: number, isBrief: boolean): number {
    let count = 0
    for (let index = 0; index < this.#pointingCount; index++) {
      const target = (this.#pointing[index] as Row).target as Target
      if (target.message === this.#message) continue
      target.message = this.#message
      const nameAt = this.#namesAt[index] as number
      for (const record of target.own) {
        if (this.#at + record.length > limit) return count
        if (nameAt <= pointerMax && !this.#settings.disableCompression) this.#copyPointing(record, nameAt)
        else if (this.#at + target.name.length + record.length > limit) return count
        else this.#copyNamed(record, target.name)
        count++
        if (isBrief) break
      }
      if (!isBrief) count += this.#addRecords(target.others, limit)
    }
    return count
  }

  #addRecords(records: readonly Buffer[], limit: number): number {
    for (let index = 0; index < records.length; index++) {
      const record = records[index] as Buffer
      if (this.#at + record.length > limit) return index
      this.#copy(record)
    }
    return records.length
  }

  #copyPointing(record: Buffer, nameAt: number): void {
    const at = this.#at
    this.#copy(record)
    this.#writeUint16(at, 0xc000 | nameAt)
  }

  #copyNamed(record: Buffer, name: Buffer): void {
    this.#copy(name)
    this.#copy(record.subarray(pointerPlaceholder.length))
  }

  #copy(bytes: Buffer): void {
    this.#out.set(bytes, this.#at)
    if (this.#settings.disableCompression) this.#restoreCase(this.#at)
    this.#at += bytes.length
  }

  /**
   * Uncompressed names must repeat the mix of upper and lower case in the query.
   * Compression pointers do this by themselves.
   */
  #restoreCase(at: number): void {
    const out = this.#out
    const bytes = this.#questionEnd - 4 - questionAt
    const name = out.toString('latin1', questionAt, questionAt + bytes)
    if (out.toString('latin1', at, at + bytes).toLowerCase() !== name.toLowerCase()) return
    out.copyWithin(at, questionAt, questionAt + bytes)
  }

  #addOpt(
    packet: Buffer,
    { udpBytesMax, isDnssecOk, subnetAt, subnetBytes }: Question,
    { isForCaller, code }: Pick<Answer, 'isForCaller' | 'code'>,
  ): void {
    const out = this.#out
    const at = this.#at
    out.fill(0, at, at + optBytes)
    out[at + 2] = recordType.opt
    this.#writeUint16(at + 3, udpBytesMax)
    out[at + 5] = code >> 4
    if (isDnssecOk) out[at + 7] = 0x80
    this.#writeUint16(at + 9, subnetBytes)
    this.#at = at + optBytes
    this.#others++
    if (subnetBytes === 0) return
    packet.copy(out, this.#at, subnetAt, subnetAt + subnetBytes)
    // The part of the client's subnet that the answer is valid for.
    // Most answers are the same for all clients.
    out[this.#at + 7] = isForCaller ? (out[this.#at + 6] as number) : 0
    this.#at += subnetBytes
  }

  #writeUint16(at: number, value: number): void {
    this.#out[at] = value >> 8
    this.#out[at + 1] = value & 0xff
  }
}

function fits(rows: readonly Row[], count: number, room: number): boolean {
  let left = room
  for (let index = 0; index < count; index++) left -= (rows[index] as Row).bytes
  return left >= 0
}

function countThatFits(rows: readonly Row[], count: number, room: number): number {
  let left = room
  for (let index = 0; index < count; index++) {
    left -= (rows[index] as Row).briefBytes
    if (left < 0) return index
  }
  return count
}
