import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { isStreamedText, type ApiReply } from '../../ports/request.ts'
import { errorReply } from '../replies.ts'
import { acceptsGzip, gzipBytesMin, gzipped, gzippedText } from './compression.ts'
import { indented } from './indent.ts'
import { endIfStalled } from './stalled.ts'
import { countedBytesMin, unreadAnswers } from './unread-answers.ts'

export interface SendOptions {
  readonly query: string
  readonly acceptEncoding: string | undefined
  /** After this time without progress, the client counts as disconnected and its data is freed. */
  readonly stalledMs: number
  /** For the header `X-Consul-Default-ACL-Policy`. */
  readonly defaultPolicy: 'allow' | 'deny'
  /** Gets the status that is sent, which may be a refusal instead of that of the reply. */
  readonly onStatus?: ((status: number) => void) | undefined
}

/** Larger responses are not read by people, and indenting them takes time from other requests. */
const prettyBytesMax = 1_048_576
/** Up to this size, sending head and body as one string is faster than as two buffers. */
const joinedBytesMax = 4_096

/** Returns a promise only if the response cannot be handed to its socket at once. */
export function sendReply(
  response: ServerResponse,
  reply: ApiReply,
  options: SendOptions,
): Promise<void> | undefined {
  const { status, headers } = reply
  const head = ['Vary', 'Accept-Encoding', 'X-Consul-Default-Acl-Policy', options.defaultPolicy]
  // Node.js chooses the transfer encoding, because HTTP/1.0 has no chunks.
  for (const name in headers) if (name !== 'Transfer-Encoding') head.push(name, headers[name] as string)
  if (reply.stream) {
    // Snapshots are compressed already, and events must not wait in a compressor.
    const compresses = isStreamedText(reply) && acceptsGzip(options.acceptEncoding)
    const length = head.indexOf('Content-Length')
    if (compresses && length >= 0) head.splice(length, 2)
    if (compresses) head.push('Content-Encoding', 'gzip')
    const stream = compresses ? gzippedText(reply.stream) : reply.stream
    options.onStatus?.(status)
    return sendStream(response.writeHead(status, head), stream, options)
  }
  const { body } = reply
  const { query, acceptEncoding } = options
  const indents = query.includes('pretty') && wantsPretty.test(query) && canBePretty(reply)
  if (!indents && !isWorthCompressing(body, acceptEncoding))
    return sendBody(response, { status, head, body }, options)
  return Promise.resolve(indents ? indented(body) : body).then(async (text) => {
    if (!isWorthCompressing(text, acceptEncoding))
      return sendBody(response, { status, head, body: text }, options)
    head.push('Content-Encoding', 'gzip')
    return sendBody(response, { status, head, body: await gzipped(text) }, options)
  })
}

const isWorthCompressing = (body: Buffer, acceptEncoding: string | undefined): boolean =>
  body.length >= gzipBytesMin && acceptsGzip(acceptEncoding)

interface WholeResponse {
  readonly status: number
  /** name, value, name, value, … */
  readonly head: string[]
  readonly body: Buffer
}

function sendBody(
  response: ServerResponse,
  { status, head, body }: WholeResponse,
  options: SendOptions,
): Promise<void> | undefined {
  // The answer to a write must arrive, because the write has happened.
  const isCounted = body.length >= countedBytesMin && response.req.method === 'GET'
  const refusal = isCounted && unreadAnswers.hold(response, body)
  if (refusal) {
    const reply = errorReply(refusal)
    return sendBody(response, { ...reply, head: Object.entries(reply.headers).flat() }, options)
  }
  const { stalledMs, onStatus } = options
  onStatus?.(status)
  head.push('Content-Length', String(body.length))
  response.writeHead(status, head)
  if (body.length > joinedBytesMax) response.end(body)
  else response.end(body.toString('latin1'), 'latin1')
  if (!response.socket) return turnOf(response).then((socket) => watchProgress(response, socket, stalledMs))
  watchProgress(response, response.socket, stalledMs)
  return undefined
}

function watchProgress(response: ServerResponse, socket: Socket, stalledMs: number): void {
  // Most responses fit into the kernel's buffer and have been sent by now.
  if (socket.writableLength > 0) response.once('finish', endIfStalled(socket, stalledMs))
}

/** Responses are sent in the order of their requests. Never resolves if the connection closes first. */
export function turnOf(response: ServerResponse): Promise<Socket> {
  return new Promise((resolve) => response.once('socket', resolve))
}

async function sendStream(
  response: ServerResponse,
  stream: AsyncIterable<Buffer>,
  { stalledMs }: SendOptions,
): Promise<void> {
  // Some streams are silent for hours, so the client receives the headers immediately.
  response.flushHeaders()
  // Before its turn, data would only be buffered here, without noticing a disconnect.
  if (!response.socket) await turnOf(response)
  try {
    for await (const chunk of stream) {
      if (response.destroyed) return
      if (!response.write(chunk)) await roomIn(response, stalledMs)
    }
    response.end()
  } catch {
    // Status and headers were sent already, so only a broken connection shows that data is missing.
    response.destroy()
  }
}

/** Resolves when more can be written, or when the connection closed. */
function roomIn(response: ServerResponse, stalledMs: number): Promise<void> {
  response.setTimeout(stalledMs)
  return new Promise((resolve) => {
    const done = (): void => {
      response.off('drain', done).off('close', done).setTimeout(0)
      resolve()
    }
    response.on('drain', done).on('close', done)
  })
}

const wantsPretty = /(^|&)pretty(=|&|$)/

function canBePretty({ headers, body }: ApiReply): boolean {
  return headers['Content-Type'] === 'application/json' && body.length <= prettyBytesMax
}
