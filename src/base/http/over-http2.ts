/** One request over an HTTP/2 connection of its own. */
import { once } from 'node:events'
import { STATUS_CODES, type ClientRequest, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http'
import type { ClientHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import { PassThrough, type Duplex, type Readable } from 'node:stream'
import { http2Over } from '../tls/http2.ts'

/** A response in any version of HTTP. */
export type ResponseStream = Readable &
  Pick<IncomingMessage, 'statusCode' | 'statusMessage' | 'headers' | 'complete' | 'socket'>

/** These describe an HTTP/1.1 connection, and are an error in HTTP/2. */
const hopByHop =
  /^(?:host|connection|keep-alive|proxy-connection|transfer-encoding|upgrade|te|http2-settings)$/

/** With these codes, a server states that it has not executed the request. */
const [refusedStream, http11Required] = [7, 13]

export interface Http2Attempt {
  /** The connection closes with the response; after a rejection, the caller closes it. */
  readonly response: Promise<ResponseStream>
  mayHaveExecuted(): boolean
}

/** Sends what `unsent` would have sent, once the server has shown that it speaks HTTP/2. */
export function sendOverHttp2(
  socket: Duplex,
  url: URL,
  unsent: ClientRequest,
  body: string | Uint8Array | undefined,
): Http2Attempt {
  let stream: ClientHttp2Stream | undefined
  const send = async (): Promise<ResponseStream> => {
    const session = http2Over(socket, url)
    const failed = new Promise<never>((_, reject) =>
      session.on('error', reject).on('close', () => reject(closed())),
    )
    session.settings({ enablePush: false })
    await Promise.race([once(session, 'remoteSettings'), failed])
    stream = session.request(headersOf(unsent), { endStream: body === undefined })
    if (body !== undefined) stream.end(body)
    const response = await Promise.race([responseTo(stream), failed])
    return response.on('close', () => {
      session.destroy()
      // The session sends GOAWAY, and would then wait for a server that keeps its side open.
      setImmediate(() => socket.destroy())
    })
  }
  return {
    response: send(),
    mayHaveExecuted: () => stream !== undefined && ![refusedStream, http11Required].includes(stream.rstCode),
  }
}

const closed = (): Error => new Error('the connection was closed')

function responseTo(stream: ClientHttp2Stream): Promise<ResponseStream> {
  return new Promise((resolve, reject) => {
    stream.on('error', reject).on('close', () => reject(closed()))
    stream.on('response', (headers) => resolve(responseOf(stream, Number(headers[':status']), headers)))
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
