/** Encodes whole records. */
import type { Labels } from '../../state/records.ts'
import { tcpBytesMax } from './limits.ts'
import { recordType } from './message.ts'

const inClass = 1
/** Longer TTLs, of more than 68 years, cannot be encoded and are reduced (RFC 2181, 8). */
const secondsMax = 0x7fff_ffff
const headBytes = 10
/** The length of a record's data has 16 bits. */
const dataBytesMax = 0xffff
/**
 * Size of everything between the owner of an SRV record and its target, including priority, weight and port.
 */
export const srvTargetAt = headBytes + 6
export const nsTargetAt = headBytes

/** The fields at the start of every record. */
export interface Head {
  /** A name, or a pointer to one. */
  readonly owner: Buffer
  /** In seconds. */
  readonly ttl: number
}

export function recordOf(type: number, data: Buffer, { owner, ttl }: Head): Buffer {
  const head = Buffer.allocUnsafe(headBytes)
  head.writeUInt16BE(type, 0)
  head.writeUInt16BE(inClass, 2)
  head.writeUInt32BE(Math.min(ttl, secondsMax), 4)
  head.writeUInt16BE(data.length, 8)
  return Buffer.concat([owner, head, data])
}

/** Creates an A or AAAA record. */
export function addressRecord(ip: Buffer, head: Head): Buffer {
  return recordOf(ip.length === 4 ? recordType.a : recordType.aaaa, ip, head)
}

export function srvRecord(
  target: Buffer,
  { weight, port, ...head }: Head & { readonly weight: number; readonly port: number },
): Buffer {
  const data = Buffer.alloc(6 + target.length)
  data.writeUInt16BE(1, 0)
  data.writeUInt16BE(Math.min(Math.max(weight, 0), 65_535), 2)
  data.writeUInt16BE(port & 0xffff, 4)
  target.copy(data, 6)
  return recordOf(recordType.srv, data, head)
}

/** The serial is the time of the answer. The composer writes it into the last 20 bytes. */
export const soaSerialFromEnd = 20

export function soaRecord(
  owner: Buffer,
  names: readonly [server: Buffer, mailbox: Buffer],
  { refresh, retry, expire, minTtl }: { refresh: number; retry: number; expire: number; minTtl: number },
): Buffer {
  const times = Buffer.alloc(soaSerialFromEnd)
  for (const [at, seconds] of [refresh, retry, expire, minTtl].entries())
    times.writeUInt32BE(Math.min(seconds, secondsMax), 4 + 4 * at)
  return recordOf(recordType.soa, Buffer.concat([...names, times]), { owner, ttl: minTtl })
}

/**
 * Creates the TXT records of the nodes in one message, and stops when they exceed the largest message.
 *
 * The catalog accepts megabytes of metadata for each node, and an SRV answer has up to 1,365 nodes. The record that
 * crosses the limit is still created: it tells the composer that the records do not all fit.
 */
export class MetaEncoder {
  #bytes = 0

  /** How much was encoded so far. */
  get bytes(): number {
    return this.#bytes
  }

  /** Omits the entries that are too large for a record. */
  recordsOf(meta: Labels | undefined, head: Head): Buffer[] {
    const records: Buffer[] = []
    if (!meta || this.#bytes > tcpBytesMax) return records
    for (const key of Object.keys(meta)) {
      const data = entryData(key, meta[key] as string)
      if (data && data.length <= dataBytesMax) records.push(recordOf(recordType.txt, data, head))
      this.#bytes += head.owner.length + headBytes + (data?.length ?? 0)
      if (this.#bytes > tcpBytesMax) break
    }
    return records
  }
}

/**
 * Encodes `key=value`, or only the value for keys that start with `rfc1035-`. Returns undefined, without
 * reading the text, if its length alone rules out a record.
 */
function entryData(key: string, value: string): Buffer | undefined {
  const isBare = /^rfc1035-/i.test(key)
  const length = value.length + (isBare ? 0 : key.length + 1)
  // Each 255 bytes of a text have a byte for their length.
  if (length + Math.ceil(length / 255) > dataBytesMax) return undefined
  return textData(Buffer.from(isBare ? value : `${escapeKey(key)}=${value}`))
}

/** Quotes characters that would end the key, as required by RFC 1464. */
function escapeKey(key: string): string {
  return key
    .replaceAll(/[`=]/g, '`$&')
    .replaceAll(/^[ \t]+|(?<![ \t])[ \t]+$/g, (spaces) => spaces.replaceAll(/./g, '`$&'))
}

function textData(text: Buffer): Buffer {
  const parts: Buffer[] = []
  for (let at = 0; at === 0 || at < text.length; at += 255) {
    const part = text.subarray(at, at + 255)
    parts.push(Buffer.of(part.length), part)
  }
  return Buffer.concat(parts)
}
