/** `Server` of `@grpc/grpc-js`, for bidirectional streams on injected connections. */
import { EventEmitter } from 'node:events'
import { Metadata, status, type ServiceDefinition } from '@grpc/grpc-js'
import { notSimulated } from '../kernel/kernel.ts'
import { Socket } from '../network/socket.ts'
import { sendStatus, ServerCall, type Status } from './server-call.ts'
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

interface Method {
  readonly handle: (call: ServerCall) => void
  readonly serialize: (value: unknown) => Uint8Array
  readonly deserialize: (bytes: Buffer) => unknown
  readonly kind: string
}

interface ServerOptions extends WireOptions {
  readonly interceptors?: readonly ((method: object, call: object) => unknown)[]
}

export class Server {
  readonly #options: ServerOptions
  readonly #methods = new Map<string, Method>()
  readonly #sockets = new Set<Socket>()

  constructor(options: ServerOptions = {}) {
    this.#options = options
  }

  register(
    path: string,
    handle: Method['handle'],
    serialize: Method['serialize'],
    deserialize: Method['deserialize'],
    kind: string,
  ): void {
    this.#methods.set(path, { handle, serialize, deserialize, kind })
  }

  addService(service: ServiceDefinition, handlers: Record<string, Method['handle']>): void {
    for (const [name, method] of Object.entries(service)) {
      const handle = handlers[name]
      const kind = method.requestStream && method.responseStream ? 'bidi' : 'other'
      if (handle)
        this.register(method.path, handle, method.responseSerialize, method.requestDeserialize, kind)
    }
  }

  createConnectionInjector(): { injectConnection(socket: unknown): void } {
    return { injectConnection: (socket) => this.#accept(socket) }
  }

  tryShutdown(onClosed: () => void): void {
    const closings = [...this.#sockets].map(
      (socket) => new Promise((resolve) => socket.once('close', resolve)),
    )
    void Promise.all(closings).then(() => onClosed())
  }

  forceShutdown(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  #accept(socket: unknown): void {
    if (!(socket instanceof Socket)) notSimulated('gRPC on a stream that is no TCP socket')
    if (socket.destroyed) return
    this.#sockets.add(socket)
    socket.once('close', () => this.#sockets.delete(socket))
    new Connection(socket, this.#methods, this.#options).start()
  }
}

class Connection implements WireEvents {
  readonly #socket: Socket
  readonly #methods: ReadonlyMap<string, Method>
  readonly #options: ServerOptions
  readonly #wire: Wire
  /** The stream of HTTP/2, from which the interceptors of `src/rpc/incoming/intake.ts` read. */
  readonly #stream = Object.assign(new EventEmitter(), { headersSent: true, destroy: () => this.onLost() })
  #call: ServerCall | undefined

  constructor(socket: Socket, methods: ReadonlyMap<string, Method>, options: ServerOptions) {
    this.#socket = socket
    this.#methods = methods
    this.#options = options
    this.#wire = new Wire(() => socket.endpoint, options, this)
  }

  /** As HTTP/2 does in Node.js, it takes the connection over from the socket once that has passed on what it holds. */
  start(): void {
    const socket = this.#socket
    let hasPreface = false
    socket.on('data', (bytes: Buffer) => {
      this.#wire.onData(hasPreface ? bytes : bytes.subarray(preface.length))
      hasPreface = true
      if (socket.readableLength === 0) socket.endpoint.receiver = this.#wire
    })
    socket.on('error', () => {}).on('end', () => this.onLost())
    socket.on('close', () => this.#cancel()).resume()
    this.#wire.onOpen()
  }

  onChunk(chunk: Buffer): void {
    this.#stream.emit('data', chunk)
  }

  onFrame(type: number, frame: Buffer): void {
    if (type === frameType.end) this.#call?.push(null)
    else this.#open(jsonOf(frame))
  }

  onLost(): void {
    this.#socket.destroy()
  }

  #open({ path = '', headers }: Head): void {
    const respond = (result: Status): void => sendStatus(this.#wire, result)
    const method = this.#methods.get(path)
    if (!method) {
      return respond({
        code: status.UNIMPLEMENTED,
        details: `The server does not implement the method ${path}`,
      })
    }
    if (method.kind !== 'bidi') notSimulated(`${path}, which is no bidirectional stream,`)
    const metadata = Metadata.fromHttp2Headers(headers)
    const call = new ServerCall(this.#socket, this.#wire, metadata, method.serialize)
    this.#call = call
    this.#stream.on(
      'data',
      joinMessages((message) => call.push(method.deserialize(message))),
    )
    for (const intercept of this.#options.interceptors ?? []) {
      intercept({ path }, { stream: this.#stream, metadata, sendStatus: respond })
    }
    method.handle(call)
  }

  #cancel(): void {
    this.#wire.close()
    this.#stream.emit('close')
    if (!this.#call) return
    this.#call.cancelled = true
    this.#call.emit('cancelled', 'cancelled')
    this.#call.destroy()
  }
}
