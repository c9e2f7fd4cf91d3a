/** Reads and writes the messages of one gRPC call. Each has a prefix of five bytes, with its length. */
import type { Duplex } from 'node:stream'
import { formatBytes, MiB } from '../../../formats/bytes.ts'
import { errorOf, PeerError, type CallStatus } from './peer-error.ts'

/** The most that Consul accepts as a dialer. */
export const messageBytesMax = 8 * MiB
/** For a caller that has not presented a secret yet. */
export const strangerBytesMax = 4_096

const prefixBytes = 5

/** A call as the transport provides it. */
export interface Call {
  readonly stream: Duplex
  /** For a dialer whose stream has ended: the acceptor's status, if it has sent one. */
  status(): CallStatus | undefined
  /** Only for an acceptor. Resolves with true when the dialer answers, or with false if the connection closes first. */
  ping?(): Promise<boolean>
  /** Sends what is queued, and closes the connection. Only an acceptor sends the status. */
  close(status: CallStatus): void
}

export class Channel {
  /** Runs whenever bytes arrive, so that a long message on a slow link does not look like silence. */
  onBytes = (): void => {}
  readonly call: Call
  readonly #chunks: AsyncIterator<Buffer>
  #rest: Buffer = Buffer.alloc(0)

  constructor(call: Call) {
    this.call = call
    this.#chunks = call.stream.iterator({ destroyOnReturn: false })
  }

  /** Sent, but not yet taken by the network. */
  get queuedBytes(): number {
    return this.call.stream.writableLength
  }

  send(message: Buffer): void {
    const { stream } = this.call
    if (!stream.writable) return
    const prefix = Buffer.alloc(prefixBytes)
    prefix.writeUInt32BE(message.length, 1)
    stream.write(Buffer.concat([prefix, message]))
  }

  /** Rejects with a `PeerError` when the call has ended. */
  async receive(bytesMax: number): Promise<Buffer> {
    const prefix = await this.#take(prefixBytes)
    const length = prefix.readUInt32BE(1)
    if (prefix[0] !== 0) throw new PeerError('protocol', 'a message is compressed, or is not gRPC')
    if (length > bytesMax)
      throw new PeerError(
        'limit',
        `a message has ${formatBytes(length)}, but may have ${formatBytes(bytesMax)}`,
      )
    return this.#take(length)
  }

  async #take(length: number): Promise<Buffer> {
    const bytes = Buffer.allocUnsafe(length)
    for (let filled = 0; filled < length;) {
      if (this.#rest.length === 0) this.#rest = await this.#nextChunk()
      const copied = this.#rest.copy(bytes, filled)
      this.#rest = this.#rest.subarray(copied)
      filled += copied
    }
    return bytes
  }

  async #nextChunk(): Promise<Buffer> {
    const next = await this.#chunks.next().catch(() => undefined)
    if (next && !next.done) {
      this.onBytes()
      return next.value
    }
    const status = this.call.status()
    throw status ? errorOf(status) : new PeerError('ended', 'the connection was closed')
  }
}
