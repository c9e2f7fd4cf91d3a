/** Exchanges one frame in each direction over TCP, with a timeout. */
import type { Socket } from 'node:net'
import { connectAddress } from '../../net/dial/connect.ts'
import type { Address } from '../../base/address.ts'
import type { Clock } from '../../base/clock.ts'
import { descriptors } from '../../system/files/descriptors.ts'
import { FrameReader, type Frame } from '../wire/frame.ts'
import type { Envelope } from './envelope.ts'
import { ExchangePacer } from './exchange-pacer.ts'

const incomingMax = 1_024
/** Limit for all incoming streams and their answers together. The state of the largest pools takes a few megabytes. */
const incomingBytesMax = 64 * 1_024 * 1_024
/** Longer than a probe, or the state of a small pool. */
const shortBytesMax = 8 * 1_024

/** Undefined closes the connection without a reply. A promise of it must not reject. */
export type Reply = Buffer | undefined

export class Streams {
  readonly #clock: Clock
  readonly #envelope: Envelope
  readonly #source: string | undefined
  readonly #open = new Set<Socket>()
  readonly #pacer: ExchangePacer
  #incoming = 0
  #incomingBytes = 0
  #closed = false

  /** `source` is the local address for our connections. Undefined for any. */
  constructor(clock: Clock, envelope: Envelope, source: string | undefined) {
    this.#clock = clock
    this.#envelope = envelope
    this.#source = source
    this.#pacer = new ExchangePacer(clock)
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
      this.#readAnswer(socket, (answer) => {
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

  /** Reads one frame, and sends the reply of `answer`. */
  serve(
    socket: Socket,
    { answer, timeoutMs }: { answer: (frame: Frame) => Reply | Promise<Reply>; timeoutMs: number },
  ): void {
    if (this.#incoming >= incomingMax || !descriptors.admit(socket, 'gossip')) return void socket.destroy()
    this.#incoming += 1
    const stopWaiting = this.#guard(socket, timeoutMs)
    // A peer that disconnects either has what it needs or will retry.
    socket.on('error', () => socket.destroy())
    let bytes = 0
    const count = ({ length }: Buffer): void => {
      bytes += length
      this.#incomingBytes += length
      if (this.#incomingBytes > incomingBytesMax && bytes > shortBytesMax) socket.destroy()
    }
    socket.on('data', count)
    socket.on('close', () => {
      this.#incoming -= 1
      this.#incomingBytes -= bytes
      stopWaiting()
    })
    const { rules, wrapAnswer } = this.#envelope.incoming()
    const send = (reply: Reply): void => {
      if (!reply || socket.destroyed) return void socket.destroy()
      socket.end(wrapAnswer(reply))
      // What the kernel has not taken stays in memory until the peer reads.
      if (socket.writableLength > 0) count(reply)
    }
    this.#readRequest(socket, new FrameReader(rules), (frame) => {
      const reply = answer(frame)
      if (reply instanceof Promise) void reply.then(send)
      else send(reply)
    })
  }

  closeAll(): void {
    this.#closed = true
    this.#pacer.stop()
    for (const socket of this.#open) socket.destroy()
  }

  #guard(socket: Socket, timeoutMs: number): () => void {
    this.#open.add(socket)
    socket.on('close', () => this.#open.delete(socket))
    return this.#clock.after(timeoutMs, () => socket.destroy(new Error(`no answer within ${timeoutMs} ms`)))
  }

  /** Probes are answered at once. Decoding a long frame, and answering any state, wait for the pacer. */
  #readRequest(socket: Socket, reader: FrameReader, found: (frame: Frame) => void): void {
    const chunks: Buffer[] = []
    let [bytes, frame]: [number, Frame | undefined] = [0, undefined]
    const proceed = (): void => {
      if (socket.destroyed) return
      frame ??= reader.push(Buffer.concat(chunks.splice(0)))
      if (frame) found(frame)
      else if (socket.readableEnded) socket.destroy()
    }
    socket.on('data', (chunk: Buffer) => {
      if (frame) return
      bytes += chunk.length
      if (bytes > shortBytesMax) {
        chunks.push(chunk)
        return this.#pacer.run('long', proceed)
      }
      frame = reader.push(chunk)
      if (frame?.kind === 'pushPull') this.#pacer.run('short', proceed)
      else if (frame) found(frame)
    })
    // A sender may close its side while its frame is waiting.
    socket.allowHalfOpen = true
    socket.on('end', () => {
      if (!frame && chunks.length === 0) socket.destroy()
    })
    socket.on('close', () => this.#pacer.cancel(proceed))
  }

  #readAnswer(socket: Socket, found: (frame: Frame) => void): void {
    const reader = new FrameReader(this.#envelope.answerRules)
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
