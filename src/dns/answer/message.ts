/** Parses queries. The result is a query, a rejection, or no reply at all. */
import { endOfWholeName, inLowerCase, questionAt, skipName } from './name.ts'

export const recordType = {
  a: 1,
  ns: 2,
  cname: 5,
  soa: 6,
  ptr: 12,
  txt: 16,
  aaaa: 28,
  srv: 33,
  opt: 41,
  any: 255,
} as const

export const rcode = {
  none: 0,
  malformed: 1,
  serverFailure: 2,
  noSuchName: 3,
  notImplemented: 4,
  refused: 5,
  /** Its upper bits are stored in the EDNS record. */
  badVersion: 16,
} as const

const inClass = 1
const anyClass = 255
const clientSubnet = 8

/** The size that every resolver accepts over UDP, and the default without EDNS. */
export const plainUdpBytes = 512

/** Queries are short. Longer messages are rejected. */
export const questionBytesMax = 4_096

/** Not answered, because the message may itself be a reply, or is too short to contain an ID. */
export const noReply = -1

/** The question of a message. The object is reused for each message. */
export class Question {
  /** In lower case and wire format, without the final empty label. */
  name = ''
  type = 0
  /** Position after the question. */
  end = questionAt
  /** 0 without EDNS. */
  udpBytesMax = 0
  ednsVersion = 0
  /** Whether the client accepts DNSSEC records. Replies must repeat the flag (RFC 3225, 3). */
  isDnssecOk = false
  /** Position of the client subnet option, or 0. */
  subnetAt = 0
  subnetBytes = 0

  /** Returns `rcode.none`, the code of a rejection, or `noReply`. */
  read(packet: Buffer): number {
    this.end = questionAt
    this.udpBytesMax = 0
    this.ednsVersion = 0
    this.isDnssecOk = false
    this.subnetAt = 0
    this.subnetBytes = 0
    if (packet.length < questionAt || (packet[2] as number) & 0x80) return noReply
    if ((packet[2] as number) & 0x78) return rcode.notImplemented
    if (uint16(packet, 4) !== 1 || packet.length > questionBytesMax) return rcode.malformed
    const end = endOfWholeName(packet, questionAt)
    if (end < 0 || end + 4 > packet.length) return rcode.malformed
    const others = uint16(packet, 6) + uint16(packet, 8) + uint16(packet, 10)
    if (others > 0 && !this.#readRecords(packet, { at: end + 4, count: others })) return rcode.malformed
    this.name = inLowerCase(packet.toString('latin1', questionAt, end - 1))
    this.type = uint16(packet, end)
    this.end = end + 4
    const class_ = uint16(packet, end + 2)
    if (this.ednsVersion > 0) return rcode.badVersion
    return class_ === inClass || class_ === anyClass ? rcode.none : rcode.refused
  }

  /** Searches for the EDNS record. */
  #readRecords(packet: Buffer, { at, count }: { at: number; count: number }): boolean {
    if (count > recordsMax) return false
    let next = at
    for (let left = count; left > 0; left--) {
      const head = skipName(packet, next)
      if (head < 0 || head + 10 > packet.length) return false
      next = head + 10 + uint16(packet, head + 8)
      if (next > packet.length) return false
      if (uint16(packet, head) === recordType.opt) {
        if (this.udpBytesMax > 0) return false
        this.ednsVersion = packet[head + 5] as number
        this.isDnssecOk = ((packet[head + 6] as number) & 0x80) > 0
        this.udpBytesMax = Math.max(uint16(packet, head + 2), plainUdpBytes)
        this.#readOptions(packet, head + 10, next)
      }
    }
    return true
  }

  #readOptions(packet: Buffer, from: number, end: number): void {
    for (let at = from; at + 4 <= end;) {
      const bytes = 4 + uint16(packet, at + 2)
      // The option contains the family, two lengths, and an address of at most 16 bytes.
      if (uint16(packet, at) === clientSubnet && at + bytes <= end && bytes >= 8 && bytes <= 24) {
        this.subnetAt = at
        this.subnetBytes = bytes
      }
      at += bytes
    }
  }
}

/** A query may contain EDNS and a signature. */
const recordsMax = 4

export function uint16(bytes: Buffer, at: number): number {
  return ((bytes[at] as number) << 8) | (bytes[at + 1] as number)
}
