/** The libuv handle of a socket, and the TCP socket below a TLS socket. */
import type { Socket } from 'node:net'
import type { Stream } from 'node:stream'

export interface Handle {
  readStart?(): void
  readStop?(): void
  setBlocking?(isOn: boolean): void
  useUserBuffer?(buffer: Buffer): void
  hasPendingRead?(): boolean
}

/** Undefined for a closed socket, and for a stream that is not a socket, pipe or terminal. */
export function handleOf(stream: Stream): Handle | undefined {
  const { _handle: handle } = stream as { readonly _handle?: Handle | null }
  return handle ?? undefined
}

/** The TCP connection below TLS, or the socket itself if it has no TLS. */
export function rawSocketOf(socket: Socket): Socket {
  return (socket as { readonly _parent?: Socket })._parent ?? socket
}

/** Stops reading until the next turn of the event loop. `pause` would still let TLS read. */
export function readNextTurn(socket: Socket): void {
  const handle = handleOf(socket)
  process.nextTick(() => socket.destroyed || handle?.readStop?.())
  setImmediate(() => socket.destroyed || handle?.readStart?.())
}

/**
 * Node.js fails a request with "socket hang up" if bytes are waiting on the connection that it gets, because they could be a forged
 * response. On a new connection, they are a fast server's reply to the handshake that has just begun.
 */
export function expectingBytes<T extends Stream>(socket: T): T {
  const handle = handleOf(socket)
  if (!handle) return socket
  handle.hasPendingRead = () => false
  // The check still protects later requests on a reused connection.
  setImmediate(() => delete handle.hasPendingRead)
  return socket
}

/** Node.js makes pipes non-blocking, which a program that inherits them does not expect. */
export function makeBlocking(stream: Stream): void {
  handleOf(stream)?.setBlocking?.(true)
}

/** Lets `schedule` decide when the socket shuts down its sending side, and when it releases its handle. */
export function deferClosing(socket: Socket, schedule: (step: () => void) => void): void {
  const [final, destroy] = [socket._final.bind(socket), socket._destroy.bind(socket)]
  socket._final = (done) => schedule(() => (socket.destroyed ? done() : final(done)))
  socket._destroy = (error, done) => schedule(() => destroy(error, done))
}
