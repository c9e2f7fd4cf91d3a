/** UDP packets: compounds, compression and checksums around memberlist's messages. */
import { crc32 } from 'node:zlib'
import { compress, decompress } from './lzw.ts'
import { Malformed } from '../../formats/msgpack/malformed.ts'
import { Reader } from '../../formats/msgpack/reader.ts'
import { encodeTyped } from './struct.ts'
import { compressed, swimStructs, swimType, type SwimKind, type SwimMessage } from './swim-messages.ts'

const compoundPartsMax = 255
const nestingMax = 8
/** Limit for all compounds in a packet together. About 150 of the shortest useful messages fit into one. */
const partsMax = 1_024
/** Limit for all layers of a packet together, so that a small packet cannot cause much work. */
const decompressedBytesMax = 256 * 1_024
const compressibleBytesMin = 192
/** Size of version, nonce and tag, which every encrypted packet has. */
const encryptedBytesMin = 29

const kindOfType = new Map(
  (Object.keys(swimStructs) as SwimKind[]).map((kind) => [swimType[kind] as number, kind]),
)

export interface DecodedPacket {
  /** The valid messages, in order. */
  readonly messages: readonly SwimMessage[]
  /** Why something was skipped. */
  readonly refusal: string | undefined
}

export function decodePacket(packet: Buffer): DecodedPacket {
  const decoder = new PacketDecoder()
  try {
    decoder.outermost(packet)
    return { messages: decoder.messages, refusal: undefined }
  } catch (error) {
    if (error instanceof Malformed) return { messages: decoder.messages, refusal: error.message }
    throw error
  }
}

class PacketDecoder {
  readonly messages: SwimMessage[] = []
  #decompressedBytesLeft = decompressedBytesMax
  #partsLeft = partsMax

  outermost(packet: Buffer): void {
    if (packet[0] === swimType.label) throw new Malformed('a labelled packet: no label is configured here')
    if (packet[0] !== swimType.crc || packet.length < 5) return this.#message(packet, 0)
    const content = packet.subarray(5)
    if (crc32(content) !== packet.readUInt32BE(1)) throw new Malformed('a packet with a wrong checksum')
    this.#message(content, 0)
  }

  #message(bytes: Buffer, depth: number): void {
    if (depth > nestingMax) throw new Malformed('a packet with too many layers')
    const type = bytes[0]
    if (type === swimType.compound) return this.#compound(bytes, depth)
    if (type === swimType.compress) return this.#message(this.#decompress(bytes), depth + 1)
    if (type === swimType.user) {
      this.messages.push({ kind: 'user', body: bytes.subarray(1) })
      return
    }
    const kind = kindOfType.get(type as number)
    if (!kind) throw new Malformed('a packet of unknown type')
    this.messages.push({ kind, body: readBody(kind, bytes) } as SwimMessage)
  }

  /** A malformed part does not affect those after it. */
  #compound(bytes: Buffer, depth: number): void {
    const count = bytes[1] ?? 0
    let offset = 2 + 2 * count
    if (bytes.length < offset) throw new Malformed('a truncated compound packet')
    this.#partsLeft -= count
    if (this.#partsLeft < 0) throw new Malformed('a packet with too many messages')
    let refused: Malformed | undefined
    for (let part = 0; part < count; part++) {
      const end = offset + bytes.readUInt16BE(2 + 2 * part)
      if (end > bytes.length) throw new Malformed('a truncated compound packet')
      try {
        this.#message(bytes.subarray(offset, end), depth + 1)
      } catch (error) {
        if (!(error instanceof Malformed)) throw error
        refused = error
      }
      offset = end
    }
    if (refused) throw refused
  }

  #decompress(bytes: Buffer): Buffer {
    const plain = readCompressed(new Reader(bytes, 1), this.#decompressedBytesLeft)
    this.#decompressedBytesLeft -= plain.length
    return plain
  }
}

function readBody(kind: SwimKind, bytes: Buffer): unknown {
  try {
    return swimStructs[kind].read(new Reader(bytes, 1))
  } catch (error) {
    if (!(error instanceof Malformed)) throw error
    // Like pings, encrypted packets start with 0 or 1, which is their version.
    const maybeEncrypted = bytes.length >= encryptedBytesMin && (bytes[0] as number) <= swimType.indirectPing
    throw new Malformed(
      maybeEncrypted ? 'an encrypted packet: no key is configured here' : 'a malformed packet',
    )
  }
}

export function readCompressed(reader: Reader, bytesMax: number): Buffer {
  const { algo, buf } = compressed.read(reader)
  if (algo !== 0) throw new Malformed('an unknown compression')
  return decompress(buf, bytesMax)
}

export function encodeCompressed(plain: Buffer): Buffer {
  return encodeTyped(swimType.compress, compressed, { algo: 0, buf: compress(plain) })
}

/** Encodes a packet as memberlist does: compressed only if that makes it shorter. */
export function encodePacket(messages: readonly Buffer[], checksum: boolean): Buffer {
  const plain = messages.length === 1 ? (messages[0] as Buffer) : encodeCompound(messages)
  const content = shorter(plain)
  if (!checksum) return content
  const head = Buffer.allocUnsafe(5)
  head[0] = swimType.crc
  head.writeUInt32BE(crc32(content), 1)
  return Buffer.concat([head, content])
}

/** Compression never shortens probes and their answers, which are most of all packets. */
function shorter(plain: Buffer): Buffer {
  if (plain.length < compressibleBytesMin) return plain
  const packed = encodeCompressed(plain)
  return packed.length < plain.length ? packed : plain
}

function encodeCompound(messages: readonly Buffer[]): Buffer {
  if (messages.length > compoundPartsMax) {
    return encodeCompound([
      encodeCompound(messages.slice(0, compoundPartsMax)),
      ...messages.slice(compoundPartsMax),
    ])
  }
  const head = Buffer.allocUnsafe(2 + 2 * messages.length)
  head[0] = swimType.compound
  head[1] = messages.length
  messages.forEach((message, at) => head.writeUInt16BE(message.length, 2 + 2 * at))
  return Buffer.concat([head, ...messages])
}
