/** One request over an HTTP/2 connection of its own. */
import { STATUS_CODES, type ClientRequest, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http'
import type { ClientHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import { PassThrough, type Duplex, type Readable } from 'node:stream'
import { http2Over } from '../tls/http2.ts'

/** A response in any version of HTTP. */
export type ResponseStream = Readable &
  Pick<
    IncomingMessage,
    'httpVersionMajor' | 'statusCode' | 'statusMessage' | 'headers' | 'complete' | 'socket'
  >

/** These describe an HTTP/1.1 connection, and are an error in HTTP/2. */
const hopByHop =
  /^(?:host|connection|keep-alive|proxy-connection|transfer-encoding|upgrade|te|http2-settings)$/

/** Sends what `unsent` would have sent. The connection closes with the response; after a rejection, the caller closes it. */
export function sendOverHttp2(
  socket: Duplex,
  url: URL,
  unsent: ClientRequest,
  body: string | Uint8Array | undefined,
): Promise<ResponseStream> {
  return new Promise((resolve, reject) => {
    const session = http2Over(socket, url).on('error', reject)
    session.settings({ enablePush: false })
    const stream = session.request(headersOf(unsent), { endStream: body === undefined })
    stream.on('error', reject).on('close', () => reject(new Error('the connection was closed')))
    stream.on('response', (headers) => {
      const response = responseOf(stream, Number(headers[':status']), headers)
      response.on('close', () => {
        session.destroy()
        // The session sends GOAWAY, and would then wait for a server that keeps its side open.
        setImmediate(() => socket.destroy())
      })
      resolve(response)
    })
    if (body !== undefined) stream.end(body)
  })
}

/** HTTP/1.1 servers ignore spaces around a value, but HTTP/2 servers may drop the header. */
const trimmed = (value: unknown): string => String(value).replace(/^[ \t]+|(?<![ \t])[ \t]+$/g, '')

function headersOf(request: ClientRequest): OutgoingHttpHeaders {
  const all = request.getHeaders()
  const kept = Object.entries(all)
    .filter(([name]) => !hopByHop.test(name))
    .map(([name, value]) => [name, [value].flat().map(trimmed)] as const)
  return {
    ':method': request.method,
    ':path': request.path,
    ':authority': trimmed(all.host),
    // Some servers answer 411 without it.
    ...(/^(?:POST|PUT|PATCH)$/.test(request.method) && { 'content-length': 0 }),
    ...Object.fromEntries(kept),
  }
}

function responseOf(
  stream: ClientHttp2Stream,
  statusCode: number,
  headers: ResponseStream['headers'],
): ResponseStream {
  const head = {
    httpVersionMajor: 2,
    statusCode,
    statusMessage: STATUS_CODES[statusCode] ?? '',
    headers,
    socket: stream.session?.socket as Socket,
    complete: false,
  }
  const response = Object.assign(new PassThrough(), head).on('error', () => {})
  // A stream that was cancelled ends like any other.
  stream.on('end', () => (response.complete = !stream.rstCode)).on('close', () => response.end())
  return stream.pipe(response)
}
