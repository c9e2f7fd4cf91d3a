/**
 * Receives and sends many packets with each system call. Node.js needs one call and some objects per packet,
 * which costs more than the answer itself. See recvmmsg(2) and sendmmsg(2) on Linux.
 */
import { closeSync } from 'node:fs'
import { isIPv6 } from 'node:net'
import type { Address } from '../../base/address.ts'
import type { Logger } from '../../base/logger.ts'
import { addressText } from '../caller.ts'
import { parseIpAsWritten } from '../../base/ip.ts'
import { questionBytesMax } from '../answer/message.ts'
import { loadSystem, logFallback, type System } from './system-calls.ts'

export interface Exchange {
  /** Returns the reply, if it is available immediately. The packet's memory is reused afterwards. */
  answer(packet: Buffer, senderAddress: string): Buffer | 'later' | undefined
  /** Receives its own copy of the packet. */
  answerLater(packet: Buffer, sender: Sender): void
  /** Sends a reply that the kernel did not accept. */
  send(reply: Buffer, sender: Sender): void
}

export interface Sender {
  readonly address: string
  readonly port: number
}

/** Constants of Linux. */
const [ipv4, ipv6] = [2, 10]
const datagrams = 2
const [withoutWaiting, closedOnExec] = [0o4000, 0o2000000]
const [ofSockets, reuseAddress, reusePort] = [1, 2, 15]
const dontWait = 0x40
const interfaceNameBytes = 16

/** Number of packets per turn of the event loop. HTTP and Raft wait meanwhile. */
const packetsMax = 128
/** One byte more than the limit, to detect queries that are too long. */
const packetBytes = questionBytesMax + 1
const repliesBytes = 131_072
const sendersMax = 4_096

/** Sizes of `struct mmsghdr`, `iovec` and `sockaddr_in6` with 64-bit pointers. */
const [headerBytes, partBytes, nameBytes] = [64, 16, 28]
/**
 * Positions in a header: length of the address, pointer to the parts,
 * their number, and the number of received bytes.
 */
const [nameLengthAt, partAt, partCountAt, receivedAt] = [8, 16, 24, 56]
/** Position of the length in a part. */
const lengthAt = 8
/**
 * The memory contains a header for each packet, followed by what the
 * headers point to: parts, senders and packets.
 */
const partsAt = packetsMax * headerBytes
const namesAt = partsAt + packetsMax * partBytes
const packetsAt = namesAt + packetsMax * nameBytes
const repliesAt = packetsAt + packetsMax * packetBytes

/**
 * Creates the batch for all sockets. Returns undefined if Node.js cannot make these system
 * calls here. It then handles all packets itself.
 */
export async function openBatch(log: Logger): Promise<Batch | undefined> {
  if (process.platform !== 'linux' || !['x64', 'arm64'].includes(process.arch)) return undefined
  try {
    return new Batch(await loadSystem(log))
  } catch (error) {
    logFallback(log, error)
    return undefined
  }
}

export class Batch {
  readonly system: System
  /**
   * Everything that the kernel reads and writes. It must not be
   * moved or freed while there are pointers to it.
   */
  readonly #memory = Buffer.alloc(repliesAt + repliesBytes)
  readonly #words = new Uint32Array(this.#memory.buffer, 0, packetsAt / 4)
  readonly #base: number
  readonly #headers: bigint
  /** Set when a full batch was received, so that other work comes first. */
  #isFull = false
  /** The addresses of recent senders by a hash, because formatting one takes longer than the answer. */
  readonly #senders = new Map<number, { readonly words: Uint32Array; readonly address: string }>()

  constructor(system: System) {
    this.system = system
    this.#headers = system.getRawPointer(this.#memory)
    this.#base = Number(this.#headers)
    for (let index = 0; index < packetsMax; index++) {
      const header = index * headerBytes
      this.#point(header, namesAt + index * nameBytes)
      this.#point(header + partAt, partsAt + index * partBytes)
      this.#write(header + partCountAt, 1)
      this.#resetSlot(index)
    }
  }

  /**
   * Opens a nonblocking socket. Returns undefined on failure.
   * Node.js then tries itself and reports the reason.
   */
  bind(address: Address, isShared: boolean): number | undefined {
    const system = this.system
    const name = socketName(address)
    if (!name) return undefined
    const file = system.socket(name.readUInt16LE(), datagrams + withoutWaiting + closedOnExec, 0)
    if (file < 0) return undefined
    if (isShared) this.#set(file, reusePort, 1)
    if (system.bind(file, name, name.length) === 0) return file
    closeSync(file)
    return undefined
  }

  /**
   * Node.js allows other processes on this host to share the port of a socket that it took over, and to answer in our place. This
   * prevents it.
   */
  keepPort(file: number): void {
    this.#set(file, reuseAddress, 0)
  }

  /** Answers the packets waiting at a socket, up to the limit. */
  exchange(file: number, { answer, answerLater, send }: Exchange): void {
    if (this.#isFull) return
    const route = { file, send }
    const count = this.system.recvmmsg(file, this.#headers, packetsMax, dontWait, 0n)
    /** The replies to packets from here on are not sent yet. */
    let first = 0
    let at = repliesAt
    for (let index = 0; index < count; index++) {
      const packetAt = packetsAt + index * packetBytes
      const packet = this.#memory.subarray(packetAt, packetAt + this.#read(index * headerBytes + receivedAt))
      const reply = answer(packet, this.#addressOf(index))
      if (reply instanceof Buffer) {
        if (at + reply.length > this.#memory.length) {
          this.#send(route, first, index)
          first = index
          at = repliesAt
        }
        this.#memory.set(reply, at)
        this.#point(partsAt + index * partBytes, at)
        this.#write(partsAt + index * partBytes + lengthAt, reply.length)
        at += reply.length
      } else {
        if (reply === 'later') answerLater(Buffer.from(packet), this.#senderOf(index))
        this.#send(route, first, index)
        first = index + 1
      }
    }
    this.#send(route, first, count)
    for (let index = 0; index < count; index++) this.#resetSlot(index)
    if (count < packetsMax) return
    this.#isFull = true
    setImmediate(() => (this.#isFull = false))
  }

  #set(file: number, option: number, value: number): void {
    const bytes = Buffer.from(Uint32Array.of(value).buffer)
    this.system.setsockopt(file, ofSockets, option, bytes, bytes.length)
  }

  /** Sends the replies to the packets from `first` up to `end`. */
  #send({ file, send }: { file: number; send: Exchange['send'] }, first: number, end: number): void {
    for (let next = first; next < end;) {
      const sent = this.system.sendmmsg(file, this.#headers + BigInt(next * headerBytes), end - next, 0)
      // The network buffer is full. Node.js waits until there is space.
      if (sent <= 0) send(this.#replyTo(next), this.#senderOf(next))
      next += Math.max(sent, 1)
    }
  }

  #replyTo(index: number): Buffer {
    const part = partsAt + index * partBytes
    const at = this.#read(part) + this.#read(part + 4) * 2 ** 32 - this.#base
    return Buffer.from(this.#memory.subarray(at, at + this.#read(part + lengthAt)))
  }

  #addressOf(index: number): string {
    const all = this.#words
    const nameAt = (namesAt + index * nameBytes) / 4
    const isV4 = ((all[nameAt] as number) & 0xffff) === ipv4
    const at = nameAt + (isV4 ? 1 : 2)
    const count = isV4 ? 1 : 4
    const last = all[at + count - 1] as number
    const hash = (last ^ (last >>> 16)) & 0xffff
    const known = this.#senders.get(hash)
    let isSame = known?.words.length === count
    for (let word = 0; isSame && word < count; word++) isSame = known?.words[word] === all[at + word]
    if (known && isSame) return known.address
    if (this.#senders.size >= sendersMax) this.#senders.clear()
    const address = addressText(this.#memory.subarray(at * 4, (at + count) * 4))
    this.#senders.set(hash, { words: all.slice(at, at + count), address })
    return address
  }

  #senderOf(index: number): Sender {
    const name = this.#memory.subarray(namesAt + index * nameBytes, namesAt + (index + 1) * nameBytes)
    const isV4 = name.readUInt16LE() === ipv4
    const scope = isV4 ? 0 : name.readUInt32LE(24)
    const address = addressText(isV4 ? name.subarray(4, 8) : name.subarray(8, 24))
    const place = scope === 0 ? '' : `%${this.#interfaceName(scope)}`
    return { address: address + place, port: name.readUInt16BE(2) }
  }

  /** Returns the name of an interface, because Node.js does not accept its number. */
  #interfaceName(index: number): string {
    const name = Buffer.alloc(interfaceNameBytes)
    this.system.if_indextoname(index, name)
    return name.toString('latin1', 0, name.indexOf(0))
  }

  /** Prepares a slot for the next packet and its sender. */
  #resetSlot(index: number): void {
    this.#write(index * headerBytes + nameLengthAt, nameBytes)
    this.#point(partsAt + index * partBytes, packetsAt + index * packetBytes)
    this.#write(partsAt + index * partBytes + lengthAt, packetBytes)
  }

  /** Writes a pointer to another position in the memory. */
  #point(at: number, target: number): void {
    const address = this.#base + target
    this.#write(at, address % 2 ** 32)
    this.#write(at + 4, address / 2 ** 32)
  }

  #read(at: number): number {
    return this.#words[at / 4] as number
  }

  #write(at: number, value: number): void {
    this.#words[at / 4] = value
  }
}

/**
 * Encodes `struct sockaddr_in` or `sockaddr_in6`. Returns undefined for addresses that include an interface.
 */
function socketName({ host, port }: Address): Buffer | undefined {
  const ip = host.includes('%') ? undefined : parseIpAsWritten(host)
  if (!ip) return undefined
  const isV6 = isIPv6(host)
  const name = Buffer.alloc(isV6 ? nameBytes : 16)
  name.writeUInt16LE(isV6 ? ipv6 : ipv4)
  name.writeUInt16BE(port, 2)
  ip.copy(name, isV6 ? 8 : 4)
  return name
}
