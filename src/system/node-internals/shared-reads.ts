/**
 * Lets sockets read into one buffer, instead of a new one for each read. Node.js offers this as the `onread` option, but only for sockets
 * that it connects itself, so this module sets the same internal fields afterwards.
 */
import { Socket } from 'node:net'
import { handleOf } from './sockets.ts'

/** The bytes are valid only during the call. */
export type TakeBytes = (bytes: Buffer) => void

type Internals = Record<symbol, unknown>

/** Node.js fills the buffer and calls back synchronously, so no two sockets use it at the same time. */
const buffer = Buffer.allocUnsafeSlow(65_536)
const fields = findFields()

export const canShareReads = (socket: Socket): boolean => Boolean(fields && handleOf(socket)?.useUserBuffer)

/** Finds the internal fields in which a socket stores its `onread` option. Undefined if this Node.js release stores it differently. */
function findFields(): { readonly buffer: symbol; readonly callback: symbol } | undefined {
  const onread = { buffer, callback: (): boolean => true }
  const sample = new Socket({ onread }) as unknown as Internals
  const [forBuffer, forCallback] = [onread.buffer, onread.callback].map((part) =>
    Object.getOwnPropertySymbols(sample).find((field) => sample[field] === part),
  )
  return forBuffer && forCallback && { buffer: forBuffer, callback: forCallback }
}

/**
 * Passes the bytes of a connected socket to `take` instead of its `data` listeners. The listeners remain in use if Node.js lacks the
 * internals. Call this once per socket, and not from within one of its callbacks.
 */
export function readShared(socket: Socket, take: TakeBytes): void {
  // Deliver buffered data first. Each `read` emits `data`.
  while (socket.read() !== null) continue
  const internals = socket as unknown as Internals
  const handle = handleOf(socket)
  if (!fields || !handle?.useUserBuffer) return
  internals[fields.buffer] = buffer
  internals[fields.callback] = (length: number): void => take(buffer.subarray(0, length))
  handle.useUserBuffer(buffer)
}
