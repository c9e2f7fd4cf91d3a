/**
 * Lets sockets read into one buffer, instead of a new one for each read. That is the option `onread`, which Node.js offers only
 * for sockets that it connects itself. So this sets the same internal fields later.
 */
import { Socket } from 'node:net'
import { handleOf } from './sockets.ts'

/** The bytes are valid only during the call. */
export type TakeBytes = (bytes: Buffer) => void

type Internals = Record<symbol, unknown>

/** Node.js fills it and calls back in one step, so no two sockets use it at the same time. */
const buffer = Buffer.allocUnsafeSlow(65_536)
const fields = findFields()

export const canShareReads = (socket: Socket): boolean => Boolean(fields && handleOf(socket)?.useUserBuffer)

/** Looks where a socket with `onread` keeps its parts. Undefined if this release of Node.js keeps them in another way. */
function findFields(): { readonly buffer: symbol; readonly callback: symbol } | undefined {
  const onread = { buffer, callback: (): boolean => true }
  const sample = new Socket({ onread }) as unknown as Internals
  const [forBuffer, forCallback] = [onread.buffer, onread.callback].map((part) =>
    Object.getOwnPropertySymbols(sample).find((field) => sample[field] === part),
  )
  return forBuffer && forCallback && { buffer: forBuffer, callback: forCallback }
}

/**
 * From now on, `take` gets the bytes of a connected socket in the place of its listeners for `data`. Those go on if Node.js lacks
 * the internals. Call this once for a socket, and not from within one of its callbacks.
 */
export function readShared(socket: Socket, take: TakeBytes): void {
  // What was read already goes first. Each `read` emits `data`.
  while (socket.read() !== null) continue
  const internals = socket as unknown as Internals
  const handle = handleOf(socket)
  if (!fields || !handle?.useUserBuffer) return
  internals[fields.buffer] = buffer
  internals[fields.callback] = (length: number): void => take(buffer.subarray(0, length))
  handle.useUserBuffer(buffer)
}
