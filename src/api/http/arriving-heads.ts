/**
 * Bounds the heap that unfinished heads of requests take. Node.js moves a head there whenever 32 of its fields have arrived,
 * and tells only its own parser, so this file has to look into that.
 */
import type { Socket } from 'node:net'
import { heldRequests } from '../../base/system/held-requests.ts'

type OnFields = (this: Parser, fields: readonly string[], url: string) => void

interface Parser {
  readonly socket: Socket
  [callback: number]: OnFields | undefined
}

interface Head {
  bytes: number
  release?: (() => void) | undefined
}

const countingParsers = new WeakSet<Parser>()
/** Parsers are reused, also for outgoing requests. */
const watched = new WeakSet<Socket>()
const heads = new WeakMap<Socket, Head>()

/** Call it after the HTTP server has taken the connection. */
export function watchHeads(socket: Socket): void {
  const { parser } = socket as { readonly parser?: Parser }
  if (!parser) return
  watched.add(socket)
  if (countingParsers.has(parser)) return
  countingParsers.add(parser)
  const slot = (parser.constructor as { readonly kOnHeaders?: number }).kOnHeaders ?? -1
  const keep = parser[slot]
  if (!keep) return
  parser[slot] = function (fields, url) {
    if (!watched.has(this.socket) || fits(this.socket, [url, ...fields])) keep.call(this, fields, url)
  }
}

/** A head is complete. False if some of it was dropped, and its connection closed. */
export function endHead(socket: Socket): boolean {
  const head = heads.get(socket)
  if (!head) return true
  head.release?.()
  head.bytes = 0
  return !socket.destroyed
}

function fits(socket: Socket, texts: readonly string[]): boolean {
  const head = heads.get(socket) ?? track(socket)
  if (socket.destroyed) return false
  for (const text of texts) head.bytes += text.length
  head.release?.()
  const held = heldRequests.hold(head.bytes)
  head.release = held instanceof Error ? undefined : held
  if (held instanceof Error) socket.destroy()
  return !socket.destroyed
}

function track(socket: Socket): Head {
  const head: Head = { bytes: 0 }
  heads.set(socket, head)
  socket.once('close', () => head.release?.())
  return head
}
