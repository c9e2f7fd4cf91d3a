/**
 * Stands for HTTP/2, whose native code has timers of its own. Agents open a connection for each stream, so a frame needs
 * only a type and a length. A message has the type 0, and thus the same prefix as in gRPC.
 */
import { timers } from '../kernel/timers.ts'
import type { Endpoint, Receiver } from '../network/tcp-endpoint.ts'

export const frameType = { message: 0, head: 1, end: 2, status: 3, ping: 4, pong: 5 } as const
export const prefixBytes = 5
/** The server port tells gRPC from other protocols by it. */
export const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')

export interface WireOptions {
  readonly 'grpc.keepalive_time_ms'?: number
  readonly 'grpc.keepalive_timeout_ms'?: number
}

export interface WireEvents {
  /** `frame` includes the prefix. */
  onFrame(type: number, frame: Buffer): void
  /** Called at most once, and not after `close`. */
  onLost(reason: string): void
}

export interface Head {
  readonly path?: string
  readonly headers: Record<string, string>
}

export const jsonOf = <T>(frame: Buffer): T => JSON.parse(frame.toString('utf8', prefixBytes)) as T

export class Wire implements Receiver {
  readonly endpoint: Endpoint
  readonly #options: WireOptions
  readonly #events: WireEvents
  #keepAlive: ReturnType<typeof timers.setTimeout> | undefined
  #isOpen = false
  #isClosed = false

  constructor(endpointFor: (receiver: Receiver) => Endpoint, options: WireOptions, events: WireEvents) {
    this.#options = options
    this.#events = events
    this.endpoint = endpointFor(this)
  }

  send(type: number, body?: Uint8Array): void {
    const length = body?.length ?? 0
    const frame = Buffer.allocUnsafe(prefixBytes + length)
    frame[0] = type
    frame.writeUInt32BE(length, 1)
    if (body) frame.set(body, prefixBytes)
    this.endpoint.send(frame)
  }

  sendJson(type: number, value: object): void {
    this.send(type, Buffer.from(JSON.stringify(value)))
  }

  close(): void {
    this.#isClosed = true
    this.#keepAlive?.close()
  }

  onOpen(): void {
    this.#isOpen = true
    this.#pingLater()
  }

  /** The network never splits what was sent at once, so these are whole frames. */
  onData(bytes: Buffer): void {
    for (let at = 0; at < bytes.length && !this.#isClosed;) {
      const type = bytes[at] as number
      const end = at + prefixBytes + bytes.readUInt32BE(at + 1)
      if (type === frameType.ping) this.send(frameType.pong)
      else if (type === frameType.pong) this.#pingLater()
      else this.#events.onFrame(type, end - at === bytes.length ? bytes : bytes.subarray(at, end))
      at = end
    }
  }

  onEnd(): void {
    this.#lose('Connection dropped')
  }

  onError({ message }: Error): void {
    this.#lose(this.#isOpen ? message : `No connection established. Last error: Error: ${message}`)
  }

  #pingLater(): void {
    const { 'grpc.keepalive_time_ms': everyMs, 'grpc.keepalive_timeout_ms': timeoutMs = 20_000 } =
      this.#options
    this.#keepAlive?.close()
    if (!everyMs) return
    this.#keepAlive = timers.setTimeout(() => {
      this.send(frameType.ping)
      this.#keepAlive = timers.setTimeout(() => this.onEnd(), timeoutMs)
    }, everyMs)
  }

  #lose(reason: string): void {
    if (this.#isClosed) return
    this.close()
    this.#events.onLost(reason)
  }
}
