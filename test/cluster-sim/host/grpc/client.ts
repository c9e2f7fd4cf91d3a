/** `Client` of `@grpc/grpc-js`, for bidirectional streams. */
import { EventEmitter } from 'node:events'
import type { ConnectionOptions, SecureContext } from 'node:tls'
import { Metadata, status, type ChannelCredentials } from '@grpc/grpc-js'
import { publish } from '../modules/diagnostics-channel.ts'
import { connect } from '../network/socket.ts'
import { dial } from '../network/tcp-handshake.ts'
import { connect as connectTls, type TLSSocket } from '../tls/socket.ts'
import { authContextOf } from './auth-context.ts'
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

interface ClientOptions extends WireOptions {
  readonly 'grpc.ssl_target_name_override'?: string
}

/** What `createFromSecureContext` keeps. */
interface SecureCredentials {
  readonly secureContext: SecureContext
  readonly verifyOptions: Pick<ConnectionOptions, 'checkServerIdentity' | 'rejectUnauthorized'>
}

interface Connection {
  readonly wire: Wire
  /** Only with TLS. */
  readonly socket?: TLSSocket
}

export class Client {
  readonly #destination: { readonly host: string; readonly port: string }
  readonly #credentials: ChannelCredentials
  readonly #options: ClientOptions

  /** `address` has a port. */
  constructor(address: string, credentials: ChannelCredentials, options: ClientOptions) {
    const colon = address.lastIndexOf(':')
    this.#destination = { host: address.slice(0, colon), port: address.slice(colon + 1) }
    this.#credentials = credentials
    this.#options = options
  }

  makeBidiStreamRequest(
    path: string,
    serialize: Serialize,
    deserialize: Deserialize,
    metadata: Metadata,
  ): ClientCall {
    const head = { path, headers: metadata.getMap() }
    const call = new ClientCall((events) => this.#open(head, events), serialize, deserialize)
    publish('http2.client.stream.created', { stream: call.stream, headers: head.headers })
    return call
  }

  close(): void {}

  #open(head: object, events: WireEvents): Connection {
    const connection = this.#credentials._isSecure()
      ? this.#connectSecurely(events)
      : { wire: new Wire((receiver) => dial(this.#destination, receiver), this.#options, events) }
    connection.wire.sendBytes(Buffer.from(preface))
    connection.wire.sendJson(frameType.head, head)
    return connection
  }

  #connectSecurely(events: WireEvents): Connection {
    const { secureContext, verifyOptions } = this.#credentials as unknown as SecureCredentials
    const socket = connectTls({
      ...verifyOptions,
      secureContext,
      socket: connect(this.#destination),
      servername: this.#options['grpc.ssl_target_name_override'] ?? this.#destination.host,
      ALPNProtocols: ['h2'],
    })
    const wire = new Wire(() => socket.endpoint, this.#options, events)
    wire.holdUntilOpen()
    socket.on('error', (error) => wire.onError(error))
    socket.on('secureConnect', () => {
      socket.endpoint.receiver = wire
      wire.onOpen()
    })
    return { wire, socket }
  }
}

class ClientCall extends EventEmitter implements WireEvents {
  readonly #wire: Wire
  readonly #socket: TLSSocket | undefined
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

  constructor(open: (events: WireEvents) => Connection, serialize: Serialize, deserialize: Deserialize) {
    super()
    this.#serialize = serialize
    this.stream.on(
      'data',
      joinMessages((message) => this.emit('data', deserialize(message))),
    )
    const { wire, socket } = open(this)
    this.#wire = wire
    this.#socket = socket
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
    return authContextOf(this.#socket)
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
    this.#socket?.destroy()
    process.nextTick(() => this.emit('status', result))
  }
}
