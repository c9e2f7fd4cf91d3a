/** `Client` of `@grpc/grpc-js`, for bidirectional streams. */
import { EventEmitter } from 'node:events'
import { Metadata, status, type ChannelCredentials } from '@grpc/grpc-js'
import { notSimulated } from '../kernel/kernel.ts'
import { publish } from '../modules/diagnostics-channel.ts'
import { dial } from '../network/tcp-handshake.ts'
import {
  frameType,
  joinMessages,
  jsonOf,
  preface,
  Wire,
  type Head,
  type WireEvents,
  type WireOptions,
} from './wire.ts'

type Serialize = (value: unknown) => Uint8Array
type Deserialize = (bytes: Buffer) => unknown

/** Opens a stream. `address` has a port. */
function openWire(address: string, head: object, options: WireOptions, events: WireEvents): Wire {
  const colon = address.lastIndexOf(':')
  const destination = { host: address.slice(0, colon), port: address.slice(colon + 1) }
  const wire = new Wire((receiver) => dial(destination, receiver), options, events)
  wire.endpoint.send(Buffer.from(preface))
  wire.sendJson(frameType.head, head)
  return wire
}

export class Client {
  readonly #address: string
  readonly #options: WireOptions

  constructor(address: string, credentials: ChannelCredentials, options: WireOptions) {
    if (credentials._isSecure()) notSimulated('gRPC with TLS')
    this.#address = address
    this.#options = options
  }

  makeBidiStreamRequest(
    path: string,
    serialize: Serialize,
    deserialize: Deserialize,
    metadata: Metadata,
  ): ClientCall {
    const head = { path, headers: metadata.getMap() }
    const call = new ClientCall(
      (events) => openWire(this.#address, head, this.#options, events),
      serialize,
      deserialize,
    )
    publish('http2.client.stream.created', { stream: call.stream, headers: head.headers })
    return call
  }

  close(): void {}
}

class ClientCall extends EventEmitter implements WireEvents {
  readonly #wire: Wire
  readonly #serialize: Serialize
  /** The stream of HTTP/2. */
  readonly stream = Object.assign(new EventEmitter(), {
    session: {
      destroyed: false,
      ping: (onAnswer: () => void): boolean => {
        this.#wire.ping(onAnswer)
        return true
      },
    },
  })
  #isOver = false

  constructor(open: (events: WireEvents) => Wire, serialize: Serialize, deserialize: Deserialize) {
    super()
    this.#serialize = serialize
    this.stream.on(
      'data',
      joinMessages((message) => this.emit('data', deserialize(message))),
    )
    this.#wire = open(this)
  }

  write(value: unknown, onWritten?: () => void): boolean {
    this.#wire.send(frameType.message, this.#serialize(value))
    if (onWritten) process.nextTick(onWritten)
    return true
  }

  end(): void {
    this.#wire.send(frameType.end)
  }

  cancel(): void {
    this.#finish({ code: status.CANCELLED, details: 'Cancelled on client' })
  }

  getAuthContext(): object {
    return {}
  }

  onChunk(chunk: Buffer): void {
    this.stream.emit('data', chunk)
  }

  onFrame(type: number, frame: Buffer): void {
    if (type === frameType.head) this.emit('metadata', Metadata.fromHttp2Headers(jsonOf<Head>(frame).headers))
    else this.#finish(jsonOf(frame))
  }

  onLost(details: string): void {
    this.#finish({ code: status.UNAVAILABLE, details })
  }

  #finish(result: object): void {
    if (this.#isOver) return
    this.#isOver = this.stream.session.destroyed = true
    this.#wire.close()
    this.#wire.endpoint.release()
    process.nextTick(() => this.emit('status', result))
  }
}
