/**
 * The wildcard UDP socket on Linux. Each reply must come from the address that was queried, which only `IP_PKTINFO` reports.
 * Node.js discards it, and cannot wait for a socket without reading it, so this socket uses signal-driven I/O. See socket(7).
 */
import { closeSync } from 'node:fs'
import { isIPv6 } from 'node:net'
import { constants } from 'node:os'
import type { Address } from '../../base/address.ts'
import { addressText } from '../caller.ts'
import type { Responder } from '../responder.ts'
import type { Batch } from './batch.ts'
import type { System } from './system-calls.ts'

/** Unlike SIGIO, it cannot terminate the process. */
const signal = 'SIGURG'

/** Constants of Linux. */
const [setFlags, setOwner, setSignal] = [4, 8, 10]
const [nonblocking, signalDriven] = [0o4000, 0o20000]
const [ofSockets, receiveBuffer] = [1, 8]

/** For each family: the option for packet info, the position of its interface index, and that of a sender's address. */
const families = {
  ipv4: { level: 0, option: 8, interfaceAt: 16, address: [4, 8] },
  ipv6: { level: 41, option: 49, interfaceAt: 32, address: [8, 24] },
} as const

/** The memory contains a `struct mmsghdr`, followed by what it points to: an `iovec`, the sender, the packet info and the packet. */
const [partAt, senderAt, infoAt, packetAt] = [64, 80, 112, 152]
const [receivedAt, partLengthAt] = [56, partAt + 8]
const packetBytesMax = 65_536
/** Number of packets per turn of the event loop. */
const packetsMax = 32

/** Each queued packet sends a signal, and Node.js drops all kinds of signals beyond about 4,000. This holds under 1,000 packets. */
const receiveBufferBytes = 262_144

type Answerer = Pick<Responder, 'answer' | 'answerLater'>

/** Returns a function that closes the socket, or undefined if it cannot be opened this way. */
export function serveWildcard(batch: Batch, responder: Answerer, at: Address): (() => void) | undefined {
  const file = batch.bind(at, true)
  if (file === undefined) return undefined
  const socket = new WildcardSocket(batch.system, responder, file, isIPv6(at.host) ? 'ipv6' : 'ipv4')
  if (socket.start()) return () => socket.close()
  socket.close()
  return undefined
}

class WildcardSocket {
  readonly #system: System
  readonly #responder: Answerer
  readonly #file: number
  readonly #family: (typeof families)[keyof typeof families]
  readonly #memory = Buffer.alloc(packetAt + packetBytesMax)
  readonly #pointer: bigint
  /** The header for receiving. The kernel overwrites its lengths. */
  readonly #emptyHeader = Buffer.alloc(senderAt)
  #turn: NodeJS.Immediate | undefined
  #isOpen = true

  constructor(system: System, responder: Answerer, file: number, family: keyof typeof families) {
    this.#system = system
    this.#responder = responder
    this.#file = file
    this.#family = families[family]
    this.#pointer = system.getRawPointer(this.#memory)
    const to = (at: number): bigint => this.#pointer + BigInt(at)
    const sender = [to(senderAt), BigInt(infoAt - senderAt)]
    const info = [to(infoAt), BigInt(packetAt - infoAt)]
    const part = [to(packetAt), BigInt(packetBytesMax)]
    const words = [...sender, to(partAt), 1n, ...info, 0n, 0n, ...part]
    for (const [index, word] of words.entries()) this.#emptyHeader.writeBigUInt64LE(word, 8 * index)
  }

  /** Returns false if the system lacks a feature. */
  start(): boolean {
    const [system, file, { level, option }] = [this.#system, this.#file, this.#family]
    const set = (at: number, name: number, value: number): boolean =>
      system.setsockopt(file, at, name, Buffer.from(Uint32Array.of(value).buffer), 4) === 0
    process.on(signal, this.#wake)
    // Packets may have arrived already.
    this.#wake()
    return (
      // Node.js may refuse these calls, and can take over only now.
      system.recvmmsg(file, this.#pointer, 0, 0, 0n) === 0 &&
      system.sendmmsg(file, this.#pointer, 0, 0) === 0 &&
      set(ofSockets, receiveBuffer, receiveBufferBytes) &&
      set(level, option, 1) &&
      system.fcntl(file, setSignal, constants.signals[signal]) === 0 &&
      system.fcntl(file, setOwner, process.pid) === 0 &&
      system.fcntl(file, setFlags, nonblocking + signalDriven) === 0
    )
  }

  close(): void {
    if (!this.#isOpen) return
    this.#isOpen = false
    closeSync(this.#file)
    process.off(signal, this.#wake)
    clearImmediate(this.#turn)
  }

  /** Reads only in the next turn. A full socket sends no more signals, so a flood cannot block the event loop. */
  readonly #wake = (): void => {
    this.#turn ??= setImmediate(() => {
      this.#turn = undefined
      for (let count = 0; count < packetsMax; count++) if (!this.#answerNext()) return
      this.#wake()
    })
  }

  /** Returns false if no packet is waiting. */
  #answerNext(): boolean {
    const memory = this.#memory
    memory.set(this.#emptyHeader)
    if (this.#system.recvmmsg(this.#file, this.#pointer, 1, 0, 0n) < 1) return false
    // The routing table chooses the interface of the reply.
    memory.writeUInt32LE(0, infoAt + this.#family.interfaceAt)
    const received = Buffer.from(memory.subarray(0, packetAt + memory.readUInt32LE(receivedAt)))
    const [envelope, packet] = [received.subarray(0, packetAt), received.subarray(packetAt)]
    const sender = addressText(envelope.subarray(senderAt).subarray(...this.#family.address))
    const reply = this.#responder.answer(packet, false, sender)
    if (reply === 'later')
      void this.#responder.answerLater(packet, false, sender).then((late) => this.#send(late, envelope))
    else if (reply) this.#send(reply, envelope)
    return true
  }

  /** The query's packet info sets the reply's source. A reply that the network cannot take now is dropped. */
  #send(reply: Buffer, envelope: Buffer): void {
    if (!this.#isOpen) return
    this.#memory.set(envelope)
    this.#memory.writeUInt32LE(reply.copy(this.#memory, packetAt), partLengthAt)
    this.#system.sendmmsg(this.#file, this.#pointer, 1, 0)
  }
}
