/**
 * Takes the place of the product's `OutgoingStream` in the process that simulates the clients: see `light-parts.ts`. The servers get the same
 * connections, frames and pings. But gRPC's channels and Node's HTTP/2 cost as much at this end as at theirs, so this writes the frames itself.
 */
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { parseAddress, type Address } from '../../src/base/address.ts'
import type { Credentials } from '../../src/rpc/credentials.ts'
import * as real from '../../src/rpc/outgoing-stream.ts'
import { windowBytes } from '../../src/rpc/receive-window.ts'

const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
const kinds = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goAway: 7, window: 8 } as const
const flags = { endStream: 1, ack: 1, endHeaders: 4 } as const
const [connection, call] = [0, 1]
const [frameHeadBytes, frameBytesMax, messageHeadBytes] = [9, 16_384, 5]
const [initialWindowSetting, initialWindowBytes] = [4, 65_535]
const pingTimeoutMs = real.streamOptions['grpc.keepalive_timeout_ms'] as number
const none: Buffer = Buffer.alloc(0)

function integer(value: number, bytes: number): Buffer {
  const buffer = Buffer.allocUnsafe(bytes)
  buffer.writeUIntBE(value, 0, bytes)
  return buffer
}

const frame = (kind: number, set: number, stream: number, body = none): Buffer =>
  Buffer.concat([integer(body.length, 3), Buffer.of(kind, set), integer(stream, 4), body])

/** HPACK's literals without indexing, for texts below 127 bytes. */
function headerBlock(headers: Readonly<Record<string, string>>): Buffer {
  const literal = (text: string): string => String.fromCharCode(text.length) + text
  const fields = Object.entries(headers).map(([name, value]) => `\0${literal(name)}${literal(value)}`)
  return Buffer.from(fields.join(''), 'latin1')
}

/** It ignores the server's flow control, whose windows are a thousand times what a host sends at once. */
export class OutgoingStream<Sent, Received> {
  readonly #target: real.StreamTarget<Sent, Received>
  readonly #events: real.StreamEvents<Received>
  readonly #socket: Socket
  readonly #openTimer: NodeJS.Timeout
  readonly #pingTimer: NodeJS.Timeout
  /** In the order of the pings, which is that of their answers. */
  readonly #pingListeners: (() => void)[] = []
  #pingedAtMs: number | undefined
  #partialFrame = none
  #partialMessage = none
  #unacknowledgedBytes = 0
  #isClosed = false

  constructor(target: real.StreamTarget<Sent, Received>, events: real.StreamEvents<Received>) {
    const { address, method, metadata, openTimeoutMs } = target
    this.#target = target
    this.#events = events
    const place = parseAddress(address, 0) as Address
    const secureContext = (target.credentials as Credentials).identityOf('lan')?.context
    const servername = target.credentials.to(target).options['grpc.ssl_target_name_override']
    this.#socket = secureContext
      ? connectTls({ ...place, secureContext, servername, ALPNProtocols: ['h2'], rejectUnauthorized: false })
      : connect(place)
    this.#socket
      .setNoDelay()
      .on('data', (chunk: Buffer) => this.#read(chunk))
      .on('error', ({ message }) => this.#end(message))
      .on('end', () => this.#end('the server closed the connection'))
    this.#openTimer = setTimeout(() => this.#end(`no answer within ${openTimeoutMs} ms`), openTimeoutMs)
    const pings = target.rarePings ? real.rarePingOptions : real.streamOptions
    this.#pingTimer = setInterval(() => this.#keepAlive(), pings['grpc.keepalive_time_ms'] as number)
    const headers = headerBlock({
      ':method': 'POST',
      ':scheme': secureContext ? 'https' : 'http',
      ':authority': servername ?? address,
      ':path': method.path,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...metadata,
    })
    const window = Buffer.concat([integer(initialWindowSetting, 2), integer(windowBytes, 4)])
    this.#send([
      preface,
      frame(kinds.settings, 0, connection, window),
      frame(kinds.window, 0, connection, integer(windowBytes - initialWindowBytes, 4)),
      frame(kinds.headers, flags.endHeaders, call, headers),
    ])
  }

  write(message: Sent): boolean {
    const bytes = this.#target.method.requestSerialize(message)
    const whole = Buffer.concat([integer(bytes.length, messageHeadBytes), bytes])
    const frames: Buffer[] = []
    for (let at = 0; at < whole.length; at += frameBytesMax)
      frames.push(frame(kinds.data, 0, call, whole.subarray(at, at + frameBytesMax)))
    this.#send(frames)
    return true
  }

  /** `write` never asks to wait. */
  once(): void {}

  ping(onAnswer: () => void): boolean {
    if (this.#isClosed) return false
    this.#pingListeners.push(onAnswer)
    this.#send([frame(kinds.ping, 0, connection, Buffer.alloc(8))])
    return true
  }

  reset(): void {}

  close(): void {
    this.#isClosed = true
    clearTimeout(this.#openTimer)
    clearInterval(this.#pingTimer)
    this.#socket.destroy()
  }

  #end(reason: string): void {
    if (this.#isClosed) return
    this.close()
    this.#events.onEnd(reason)
  }

  #send(frames: readonly Buffer[]): void {
    if (this.#socket.writable) this.#socket.write(Buffer.concat(frames))
  }

  /** What gRPC does by itself. */
  #keepAlive(): void {
    if (this.#pingedAtMs === undefined) {
      this.#pingedAtMs = performance.now()
      this.ping(() => (this.#pingedAtMs = undefined))
    } else if (performance.now() > this.#pingedAtMs + pingTimeoutMs) this.#end('a ping timed out')
  }

  #read(chunk: Buffer): void {
    let rest = this.#partialFrame.length === 0 ? chunk : Buffer.concat([this.#partialFrame, chunk])
    while (rest.length >= frameHeadBytes && !this.#isClosed) {
      const end = frameHeadBytes + rest.readUIntBE(0, 3)
      if (end > rest.length) break
      this.#take(rest[3] as number, rest[4] as number, rest.subarray(frameHeadBytes, end))
      rest = end === rest.length ? none : rest.subarray(end)
    }
    this.#partialFrame = rest
  }

  #take(kind: number, set: number, body: Buffer): void {
    if (kind === kinds.data) this.#takeData(body)
    else if (kind === kinds.ping && set & flags.ack) this.#pingListeners.shift()?.()
    else if (kind === kinds.ping) this.#send([frame(kind, flags.ack, connection, body)])
    else if (kind === kinds.settings && !(set & flags.ack)) this.#send([frame(kind, flags.ack, connection)])
    else if (kind === kinds.headers && !(set & flags.endStream)) {
      clearTimeout(this.#openTimer)
      this.#events.onOpen(undefined as never)
    } else if (kind === kinds.headers || kind === kinds.reset || kind === kinds.goAway)
      this.#end('the server ended the call')
  }

  #takeData(body: Buffer): void {
    this.#events.onData?.()
    let rest = this.#partialMessage.length === 0 ? body : Buffer.concat([this.#partialMessage, body])
    while (rest.length >= messageHeadBytes) {
      const end = messageHeadBytes + rest.readUInt32BE(1)
      if (end > rest.length) break
      this.#events.onMessage(this.#target.method.responseDeserialize(rest.subarray(messageHeadBytes, end)))
      rest = end === rest.length ? none : rest.subarray(end)
    }
    this.#partialMessage = rest
    this.#unacknowledgedBytes += body.length
    if (this.#unacknowledgedBytes < windowBytes / 2) return
    const grant = integer(this.#unacknowledgedBytes, 4)
    this.#unacknowledgedBytes = 0
    this.#send([frame(kinds.window, 0, connection, grant), frame(kinds.window, 0, call, grant)])
  }
}
