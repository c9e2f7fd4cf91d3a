/** `node:http` holds on to sockets until they close, which those of a killed process or a finished run never do. */
import type { Duplex } from 'node:stream'

interface HttpSocket extends Duplex {
  /** A native object that the garbage collector never frees. */
  parser?: { remove(): void; close(): void } | null
}

const open = new Set<HttpSocket>()

export function rememberSocket(socket: Duplex): void {
  open.add(socket)
}

export function forgetSocket(socket: Duplex): void {
  open.delete(socket)
}

export function releaseHttpSockets(): void {
  for (const socket of open) {
    socket.parser?.remove()
    socket.parser?.close()
    socket.parser = null
    leavePool(socket)
  }
  open.clear()
}

/** An `Agent` that outlives the run, as the global one does, must not use the socket in the next. */
function leavePool(socket: Duplex): void {
  Object.assign(socket, { writable: false })
  try {
    socket.emit('agentRemove')
  } catch {
    // It has tried to connect for a request that still waits.
  }
}
