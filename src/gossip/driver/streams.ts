/** Exchanges one frame in each direction over TCP, with a timeout. */
import type { Socket } from 'node:net'
import { connectAddress } from '../../base/dial/connect.ts'
import type { Address } from '../../base/net/address.ts'
import type { Clock } from '../../base/clock.ts'
import { descriptors } from '../../base/files/descriptors.ts'
import { FrameReader, type Frame, type StreamRules } from '../wire/frame.ts'
import type { Envelope } from './envelope.ts'

const incomingMax = 128
/** Limit for all incoming streams together. The state of the largest pools takes a few megabytes. */
const incomingBytesMax = 64 * 1_024 * 1_024

export class Streams {
  readonly #clock: Clock
  readonly #envelope: Envelope
  readonly #source: string | undefined
  readonly #open = new Set<Socket>()
  #incoming = 0
  #incomingBytes = 0
  #closed = false

  /** `source` is the local address for our connections. Undefined for any. */
  constructor(clock: Clock, envelope: Envelope, source: string | undefined) {
    this.#clock = clock
    this.#envelope = envelope
    this.#source = source
  }

  /** Sends a frame and resolves with the answer. Rejects if none arrives in time. */
  ask(to: Address, { frame, timeoutMs }: { frame: Buffer; timeoutMs: number }): Promise<Frame> {
    if (this.#closed) return Promise.reject(new Error('this pool is stopped'))
    return new Promise((resolve, reject) => {
      const socket = connectAddress({ host: to.host, port: to.port, localAddress: this.#source })
      const stopWaiting = this.#guard(socket, timeoutMs)
      socket.once('data', (first: Buffer) => {
        const other = otherProtocol(first)
        if (other === undefined) return
        reject(new Error(`${other}; gossip uses port 8301, and 8302 between datacenters`))
        socket.destroy()
      })
      this.#readFrame(socket, this.#envelope.answerRules, (answer) => {
        resolve(answer)
        socket.destroy()
      })
      socket.on('error', reject)
      socket.on('close', () => {
        stopWaiting()
        reject(new Error('the connection was closed without an answer'))
      })
      socket.write(this.#envelope.wrapRequest(frame))
    })
  }

  /** Reads one frame. `answer` returns the reply, or undefined to close the connection without one. */
  serve(
    socket: Socket,
    { answer, timeoutMs }: { answer: (frame: Frame) => Buffer | undefined; timeoutMs: number },
  ): void {
    if (this.#incoming >= incomingMax || !descriptors.admit(socket, 'gossip')) return void socket.destroy()
    this.#incoming += 1
    const stopWaiting = this.#guard(socket, timeoutMs)
    // A peer that disconnects either has what it needs or will retry.
    socket.on('error', () => socket.destroy())
    let bytes = 0
    socket.on('data', ({ length }: Buffer) => {
      bytes += length
      this.#incomingBytes += length
      if (this.#incomingBytes > incomingBytesMax) socket.destroy()
    })
    socket.on('close', () => {
      this.#incoming -= 1
      this.#incomingBytes -= bytes
      stopWaiting()
    })
    this.#readFrame(socket, this.#envelope.requestRules, (frame) => {
      const reply = answer(frame)
      if (reply) socket.end(this.#envelope.wrapAnswer(reply))
      else socket.destroy()
    })
  }

  closeAll(): void {
    this.#closed = true
    for (const socket of this.#open) socket.destroy()
  }

  #guard(socket: Socket, timeoutMs: number): () => void {
    this.#open.add(socket)
    socket.on('close', () => this.#open.delete(socket))
    return this.#clock.after(timeoutMs, () => socket.destroy(new Error(`no answer within ${timeoutMs} ms`)))
  }

  #readFrame(socket: Socket, rules: StreamRules, found: (frame: Frame) => void): void {
    const reader = new FrameReader(rules)
    let whole = false
    socket.on('data', (chunk: Buffer) => {
      // Keep reading after the frame, so that the end of the stream is noticed.
      const frame = whole ? undefined : reader.push(chunk)
      if (!frame) return
      whole = true
      found(frame)
    })
    socket.on('end', () => {
      if (!whole) socket.destroy()
    })
  }
}

/**
 * Recognises the protocols of an agent's other ports, in case a port
 * was mixed up. Gossip never starts like these.
 */
function otherProtocol(answer: Buffer): string | undefined {
  if (answer.subarray(0, 5).equals(Buffer.from('HTTP/'))) return 'this is an HTTP port'
  // An HTTP/2 connection starts with a SETTINGS frame: three bytes of length, the type, no flags, stream 0.
  const isSettings = answer.length >= 9 && answer[0] === 0 && answer.readUIntBE(3, 6) === 0x04_00_00_00_00_00
  return isSettings ? 'this is the port for requests to servers' : undefined
}
