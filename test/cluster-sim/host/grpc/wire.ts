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
  /** A message, or on a slow link a part of it. The first part includes the prefix. */
  onChunk(chunk: Buffer): void
  /** Any other frame, with its prefix. */
  onFrame(type: number, frame: Buffer): void
  /** Called at most once, and not after `close`. */
  onLost(reason: string): void
}

export interface Head {
  readonly path?: string
  readonly headers: Record<string, string>
}

export const jsonOf = <T>(frame: Buffer): T => JSON.parse(frame.toString('utf8', prefixBytes)) as T

/** Returns a function that takes the chunks of messages. */
export function joinMessages(onMessage: (message: Buffer) => void): (chunk: Buffer) => void {
  const chunks: Buffer[] = []
  let missingBytes = 0
  return (chunk) => {
    missingBytes = (missingBytes || prefixBytes + chunk.readUInt32BE(1)) - chunk.length
    if (missingBytes > 0) return void chunks.push(chunk)
    onMessage(
      (chunks.length === 0 ? chunk : Buffer.concat([...chunks.splice(0), chunk])).subarray(prefixBytes),
    )
  }
}

export class Wire implements Receiver {
  readonly endpoint: Endpoint
  readonly #options: WireOptions
  readonly #events: WireEvents
  #keepAlive: ReturnType<typeof timers.setTimeout> | undefined
  /** For each ping that awaits its answer, oldest first. */
  readonly #pings: (() => void)[] = []
  /** Of the message that is arriving. */
  #missingBytes = 0
  /** What waits for the end of a TLS handshake. */
  #held: Buffer[] | undefined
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
    this.sendBytes(frame)
  }

  sendBytes(bytes: Buffer): void {
    if (this.#held) this.#held.push(bytes)
    else this.endpoint.send(bytes)
  }

  holdUntilOpen(): void {
    this.#held = []
  }

  sendJson(type: number, value: object): void {
    this.send(type, Buffer.from(JSON.stringify(value)))
  }

  ping(onAnswer: () => void): void {
    this.#pings.push(onAnswer)
    this.send(frameType.ping)
  }

  close(): void {
    this.#isClosed = true
    this.#keepAlive?.close()
  }

  onOpen(): void {
    this.#isOpen = true
    for (const bytes of this.#held ?? []) this.endpoint.send(bytes)
    this.#held = undefined
    this.#pingLater()
  }

  /** Only messages are long enough for the network to split them. */
  onData(bytes: Buffer): void {
    for (let at = 0; at < bytes.length && !this.#isClosed;) {
      const type = this.#missingBytes > 0 ? frameType.message : (bytes[at] as number)
      const end = at + (this.#missingBytes || prefixBytes + bytes.readUInt32BE(at + 1))
      const part = at === 0 && end >= bytes.length ? bytes : bytes.subarray(at, end)
      this.#missingBytes = end - at - part.length
      if (type === frameType.ping) this.send(frameType.pong)
      else if (type === frameType.pong) this.#pings.shift()?.()
      else if (type === frameType.message) this.#events.onChunk(part)
      else this.#events.onFrame(type, part)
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
      this.ping(() => this.#pingLater())
      this.#keepAlive = timers.setTimeout(() => this.onEnd(), timeoutMs)
    }, everyMs)
  }

  #lose(reason: string): void {
    if (this.#isClosed) return
    this.close()
    this.#events.onLost(reason)
  }
}
