/** `net.Socket`, on which the real `node:http` runs. */
import type { AddressInfo } from 'node:net'
import { Duplex } from 'node:stream'
import { cancel, type Event } from '../kernel/event-queue.ts'
import { kernel } from '../kernel/kernel.ts'
import { forgetSocket, rememberSocket } from './http-sockets.ts'
import type { Endpoint, Receiver } from './tcp-endpoint.ts'
import { dial, type Destination } from './tcp-handshake.ts'

interface SocketOptions {
  readonly allowHalfOpen?: boolean | undefined
  readonly signal?: AbortSignal | undefined
}

interface ConnectOptions extends Destination, SocketOptions {
  readonly timeout?: number | undefined
  readonly keepAlive?: boolean | undefined
  readonly keepAliveInitialDelay?: number | undefined
}

type Done = (error?: Error | null) => void

export function connect(options: ConnectOptions | number, ...rest: (string | (() => void))[]): Socket {
  const onConnect = rest.find((each) => typeof each === 'function')
  const settings =
    typeof options === 'number'
      ? { port: options, host: rest.find((each) => typeof each === 'string') }
      : options
  const socket = open(settings)
  return onConnect ? socket.once('connect', onConnect) : socket
}

function open(options: ConnectOptions): Socket {
  const socket = new Socket(options, (receiver) => dial(options, receiver))
  socket.connecting = true
  if (options.timeout) socket.setTimeout(options.timeout)
  if (options.keepAlive) socket.setKeepAlive(true, options.keepAliveInitialDelay)
  const { signal } = options
  if (!signal) return socket
  const abort = (): void => {
    const error = new Error('The operation was aborted', { cause: signal.reason })
    socket.destroy(Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' }))
  }
  if (signal.aborted) abort()
  else signal.addEventListener('abort', abort)
  return socket.once('close', () => signal.removeEventListener('abort', abort))
}

export class Socket extends Duplex implements Receiver {
  readonly endpoint: Endpoint
  connecting = false
  timeout = 0
  #idleCheck: Event | undefined

  constructor({ allowHalfOpen = false }: SocketOptions, endpointFor: (receiver: Receiver) => Endpoint) {
    super({ allowHalfOpen })
    this.endpoint = endpointFor(this)
    rememberSocket(this)
  }

  get localAddress(): string {
    return this.endpoint.local.host
  }

  get localPort(): number {
    return this.endpoint.local.port
  }

  get remoteAddress(): string {
    return this.endpoint.remote.host
  }

  get remotePort(): number {
    return this.endpoint.remote.port
  }

  get bytesRead(): number {
    return this.endpoint.bytesRead
  }

  get bytesWritten(): number {
    return this.endpoint.bytesWritten
  }

  address(): AddressInfo {
    return { address: this.localAddress, port: this.localPort, family: 'IPv4' }
  }

  onOpen(): void {
    this.connecting = false
    this.emit('connect')
    this.emit('ready')
  }

  onData(bytes: Buffer): void {
    this.#watchIdle()
    this.push(bytes)
  }

  onEnd(): void {
    this.push(null)
    this.read(0)
  }

  onError(error: Error): void {
    this.destroy(error)
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: Done): void {
    this.#send(Buffer.from(chunk))
    done()
  }

  override _writev(chunks: { chunk: Buffer }[], done: Done): void {
    this.#send(Buffer.concat(chunks.map(({ chunk }) => chunk)))
    done()
  }

  override _final(done: Done): void {
    if (this.connecting) return void this.once('connect', () => this._final(done))
    this.endpoint.shutDown()
    done()
  }

  override _destroy(error: Error | null, done: Done): void {
    this.connecting = false
    cancel(this.#idleCheck)
    this.endpoint.release()
    this.once('close', () => forgetSocket(this))
    done(error)
  }

  destroySoon(): void {
    if (this.writable) this.end()
    if (this.writableFinished) this.destroy()
    else this.once('finish', () => this.destroy())
  }

  resetAndDestroy(): this {
    this.endpoint.reset()
    return this.destroy()
  }

  setKeepAlive(isOn = false, delayMs = 0): this {
    this.endpoint.setKeepAlive(isOn, delayMs)
    return this
  }

  setTimeout(ms: number, onTimeout?: () => void): this {
    if (this.destroyed) return this
    const { nowMs } = kernel()
    this.timeout = ms
    this.endpoint.usedMs = nowMs
    if (onTimeout && ms > 0) this.once('timeout', onTimeout)
    else if (onTimeout) this.off('timeout', onTimeout)
    // HTTP sets the timeout for each request. A check that comes early enough can stay.
    const isCheckedInTime = this.#idleCheck !== undefined && this.#idleCheck.atMs <= nowMs + ms
    if (ms > 0 && !isCheckedInTime) this.#checkIdleAfter(ms)
    return this
  }

  setNoDelay(): this {
    return this
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }

  #send(bytes: Buffer): void {
    if (bytes.length === 0) return
    this.endpoint.send(bytes)
    this.#watchIdle()
  }

  /** A timeout that has fired starts again when the socket is used. */
  #watchIdle(): void {
    if (this.timeout > 0 && !this.#idleCheck) this.#checkIdleAfter(this.timeout)
  }

  #checkIdleAfter(ms: number): void {
    cancel(this.#idleCheck)
    this.#idleCheck = kernel().schedule(this.endpoint.owner, ms, () => {
      this.#idleCheck = undefined
      if (this.timeout === 0) return
      const leftMs = this.endpoint.usedMs + this.timeout - kernel().nowMs
      if (leftMs > 0.001) this.#checkIdleAfter(leftMs)
      else this.emit('timeout')
    })
  }
}
