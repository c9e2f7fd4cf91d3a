import { isStreamedText, type ApiReply } from '../../ports/request.ts'
import type { RegistryError } from '../../base/failure.ts'
import type { Release } from '../../system/memory.ts'
import { countedBytesMin, holdAnswer } from '../../system/unread-answers.ts'
import { errorReply } from '../replies.ts'
import { acceptsGzip, gzipBytesMin, gzipped, gzippedText } from './compression.ts'
import { pump, type Exchange, type Head } from './exchange.ts'
import { indented } from './indent.ts'

export interface SendOptions {
  readonly query: string
  /** After this time without progress, the client counts as disconnected and its data is freed. */
  readonly stalledMs: number
  /** For the header `X-Consul-Default-ACL-Policy`. */
  readonly defaultPolicy: 'allow' | 'deny'
  /** Called with the status that is actually sent, which may be a rejection instead of the reply's status. */
  readonly onStatus?: ((status: number) => void) | undefined
  /** Releases the memory reserved for the reply body. */
  readonly release?: Release | undefined
}

/** Reserves the memory of a large body or a long text until it has been sent. */
export function holdUnread(
  exchange: Exchange,
  answer: Buffer | AsyncIterable<Buffer>,
): Release | RegistryError | undefined {
  const isSmall = Buffer.isBuffer(answer) && answer.length < (exchange.extraBytes || countedBytesMin)
  // The response to a write must be delivered, because the write has already taken effect.
  if (isSmall || exchange.method !== 'GET') return undefined
  const held = holdAnswer(exchange.caller.remoteAddress ?? '', answer)
  if (!(held instanceof Error)) exchange.onClose(held)
  return held
}

/** Larger responses are not read by humans, and indenting them takes time from other requests. */
const prettyBytesMax = 1_048_576

/** Returns a promise only if the response cannot be handed to its socket immediately. */
export function sendReply(
  exchange: Exchange,
  reply: ApiReply,
  options: SendOptions,
): Promise<void> | undefined {
  const { status, headers } = reply
  const acceptEncoding = exchange.headers['accept-encoding']
  const head = ['Vary', 'Accept-Encoding', 'X-Consul-Default-Acl-Policy', options.defaultPolicy]
  // Node.js chooses the transfer encoding, because HTTP/1.0 has no chunks.
  for (const name in headers) if (name !== 'Transfer-Encoding') head.push(name, headers[name] as string)
  if (reply.stream) {
    // Snapshots are compressed already, and events must not wait in a compressor.
    const compresses = isStreamedText(reply) && acceptsGzip(acceptEncoding)
    const length = head.indexOf('Content-Length')
    if (compresses && length >= 0) head.splice(length, 2)
    if (compresses) head.push('Content-Encoding', 'gzip')
    const stream = compresses ? gzippedText(reply.stream) : reply.stream
    options.onStatus?.(status)
    // Some streams are silent for hours, so the client receives the headers immediately.
    return exchange.open(status, head).then((sink) => pump(exchange, sink, stream, options.stalledMs))
  }
  const { body } = reply
  const { query } = options
  const indents = query.includes('pretty') && wantsPretty.test(query) && canBePretty(reply)
  if (!indents && !isWorthCompressing(body, acceptEncoding))
    return sendBody(exchange, { status, head, body }, options)
  return Promise.resolve(indents ? indented(body) : body).then(async (text) => {
    const compresses = isWorthCompressing(text, acceptEncoding)
    if (compresses) head.push('Content-Encoding', 'gzip')
    const sent = compresses ? await gzipped(text) : text
    options.release?.()
    const held = holdUnread(exchange, sent)
    if (!(held instanceof Error)) return sendBody(exchange, { status, head, body: sent }, options)
    const refusal = errorReply(held)
    return sendBody(exchange, { ...refusal, head: Object.entries(refusal.headers).flat() }, options)
  })
}

const isWorthCompressing = (body: Buffer, acceptEncoding: string | undefined): boolean =>
  body.length >= gzipBytesMin && acceptsGzip(acceptEncoding)

interface WholeResponse {
  readonly status: number
  readonly head: Head
  readonly body: Buffer
}

function sendBody(
  exchange: Exchange,
  { status, head, body }: WholeResponse,
  options: SendOptions,
): Promise<void> | undefined {
  options.onStatus?.(status)
  head.push('Content-Length', String(body.length))
  return exchange.send(status, head, body)
}

const wantsPretty = /(^|&)pretty(=|&|$)/

function canBePretty({ headers, body }: ApiReply): boolean {
  return headers['Content-Type'] === 'application/json' && body.length <= prettyBytesMax
}
