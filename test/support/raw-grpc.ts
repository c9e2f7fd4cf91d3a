/** gRPC without a library, for messages that no library would send. */
import {
  connect,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
} from 'node:http2'

export interface Ending {
  /** Undefined if the stream was closed without a status. */
  readonly code: number | undefined
  readonly details: string
}

export interface RawCall {
  readonly stream: ClientHttp2Stream
  /** Resolves when the server has closed both sides. */
  readonly ended: Promise<Ending>
  /** Resolves when the bytes have left, or the stream is closed. */
  write(bytes: Buffer): Promise<unknown>
}

/** The start of a message of this length. */
export function prefix(length: number, { isCompressed = false } = {}): Buffer {
  const bytes = Buffer.of(Number(isCompressed), 0, 0, 0, 0)
  bytes.writeUInt32BE(length, 1)
  return bytes
}

export const framed = (message: Uint8Array): Buffer => Buffer.concat([prefix(message.length), message])

export const rawSession = (address: string): ClientHttp2Session =>
  connect(`http://${address}`, { maxSessionMemory: 2_000 }).on('error', () => {})

export function rawCall(session: ClientHttp2Session, path: string, metadata: object = {}): RawCall {
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' }
  const stream = session.request({ ...headers, ...metadata }).on('error', () => {})
  let ending: Ending = { code: undefined, details: '' }
  const note = ({ 'grpc-status': code, 'grpc-message': details }: IncomingHttpHeaders): void => {
    if (code !== undefined) ending = { code: Number(code), details: decodeURI(String(details)) }
  }
  stream.on('response', note).on('trailers', note).resume()
  const ended = new Promise<Ending>((resolve) => stream.on('close', () => resolve(ending)))
  return {
    stream,
    ended,
    write: (bytes) => Promise.race([ended, new Promise((resolve) => stream.write(bytes, resolve))]),
  }
}
