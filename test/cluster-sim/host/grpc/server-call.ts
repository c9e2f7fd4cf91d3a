import { Duplex } from 'node:stream'
import { status, type Metadata } from '@grpc/grpc-js'
import type { Socket } from '../network/socket.ts'
import { authContextOf } from './auth-context.ts'
import { frameType, type Wire } from './wire.ts'

export interface Status {
  readonly code: number
  readonly details: string
}

/** `ServerDuplexStream` of `@grpc/grpc-js`. */
export class ServerCall extends Duplex {
  readonly metadata: Metadata
  cancelled = false
  readonly #socket: Socket
  readonly #wire: Wire
  readonly #serialize: (value: unknown) => Uint8Array
  #status: Status = { code: status.OK, details: 'OK' }
  #hasSentHead = false

  constructor(socket: Socket, wire: Wire, metadata: Metadata, serialize: (value: unknown) => Uint8Array) {
    super({ objectMode: true })
    this.metadata = metadata
    this.#socket = socket
    this.#wire = wire
    this.#serialize = serialize
    this.on('error', ({ code = status.UNKNOWN, message, details = message }: Error & Partial<Status>) => {
      this.#status = { code, details }
      this.end()
    })
  }

  sendMetadata(metadata?: Metadata): void {
    if (!this.#hasSentHead) this.#wire.sendJson(frameType.head, { headers: metadata?.getMap() ?? {} })
    this.#hasSentHead = true
  }

  getPeer(): string {
    const { host, port } = this.#wire.endpoint.remote
    return `${host}:${port}`
  }

  getAuthContext(): object {
    return authContextOf(this.#socket)
  }

  override _read(): void {}

  override _write(value: unknown, _encoding: string, done: () => void): void {
    this.sendMetadata()
    this.#wire.send(frameType.message, this.#serialize(value))
    done()
  }

  override _final(done: () => void): void {
    sendStatus(this.#wire, this.#status)
    done()
  }
}

export function sendStatus(wire: Wire, { code, details }: Status): void {
  wire.sendJson(frameType.status, { code, details })
  wire.endpoint.shutDown()
}
