/**
 * Bounds the memory that the Node.js parser uses for request headers. The parser collects headers in buffers, which it retains while the
 * connection is open, and moves them to the heap whenever 32 fields have arrived. It emits no events for either, so this file wraps its
 * callbacks.
 */
import type { Socket } from 'node:net'
import { parserOf, wrapCallback, type Parser } from '../../system/node-internals/http-server.ts'
import { holdRequest } from '../../system/held-requests.ts'
import { processLocal } from '../../base/process-local.ts'

interface Head {
  bytes: number
  release?: (() => void) | undefined
}

/** The state of the socket read that is being parsed. */
const reading = processLocal(() => ({ hasEndedHead: false }))
const countingParsers = new WeakSet<Parser>()
/** Parsers are reused, also for outgoing requests. */
const watched = new WeakSet<Socket>()
const heads = new WeakMap<Socket, Head>()

/** Call this after the HTTP server has taken the connection. */
export function watchHeads(socket: Socket): void {
  const parser = parserOf(socket)
  if (!parser) return
  watched.add(socket)
  countReads(socket, parser)
  if (countingParsers.has(parser)) return
  countingParsers.add(parser)
  wrapCallback(
    parser,
    'kOnHeaders',
    (keep) =>
      function (fields, url) {
        if (!watched.has(this.socket) || fits(this.socket, [url, ...fields])) keep.call(this, fields, url)
      },
  )
}

/** A read counts only if it lies entirely within the headers, so ordinary requests and bodies never do. */
function countReads(socket: Socket, parser: Parser): void {
  let [bytes, longestBytes, isInBody] = [0, 0, false]
  let release: (() => void) | undefined
  wrapCallback(
    parser,
    'kOnExecute',
    (afterRead) =>
      function (result) {
        const isWithinHead = !reading.hasEndedHead && !isInBody && typeof result === 'number'
        reading.hasEndedHead = false
        isInBody = parser.incoming?.complete === false
        bytes = isWithinHead ? bytes + result : 0
        afterRead.call(this, result)
        if (bytes <= longestBytes || socket.destroyed) return
        if (longestBytes === 0) socket.once('close', () => release?.())
        release?.()
        const held = holdRequest((longestBytes = bytes), 0, 'incoming')
        if (held instanceof Error) socket.destroy()
        else release = held
      },
  )
}

/** Called when the headers are complete. Returns false if some were dropped and the connection was closed. */
export function endHead(socket: Socket): boolean {
  reading.hasEndedHead = true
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
  const held = holdRequest(head.bytes)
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
