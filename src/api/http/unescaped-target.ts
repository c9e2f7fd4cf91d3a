/**
 * curl sends `?note=Montréal` as typed. Go accepts that, but the parser of Node.js rejects it, and cannot go on
 * with that connection. So the request is percent-encoded, and given to a new parser through a stand-in for its socket.
 */
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'

const requestLine = /^[A-Z]+ [!-~\x80-\xff]+ HTTP\/1\.[01]\r\n/
const contentLength = /\r\ncontent-length:[ \t]*(\d+)/i

/**
 * Undefined unless the packet is exactly one request, and the parser has failed at its first unescaped byte.
 * Otherwise it could be the middle of a body, repeat a request that has run, or lack bytes that only the failed
 * parser would get.
 */
export function escapedRequest(packet: Buffer, failedAt: number | undefined): Buffer | undefined {
  if (packet.findIndex((byte) => byte >= 0x80) !== failedAt) return undefined
  const headEnd = packet.indexOf('\r\n\r\n')
  if (headEnd < 0) return undefined
  const head = packet.toString('latin1', 0, headEnd + 4)
  const bodyBytes = Number(contentLength.exec(head)?.[1] ?? 0)
  const isWhole = head.length + bodyBytes === packet.length && !/\r\ntransfer-encoding:/i.test(head)
  const line = requestLine.exec(head)?.[0] ?? ''
  const escaped = line.replaceAll(
    /[\x80-\xff]/g,
    (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`,
  )
  if (!isWhole || escaped === line) return undefined
  return Buffer.concat([Buffer.from(escaped), packet.subarray(line.length)])
}

/** Delivers one request. Everything else is left to the socket, which has passed TLS and the connection limits. */
export class StandInSocket extends Duplex {
  readonly remoteAddress: string | undefined
  readonly remotePort: number | undefined
  readonly #socket: Socket

  constructor(socket: Socket, request: Buffer) {
    super()
    this.#socket = socket
    this.remoteAddress = socket.remoteAddress
    this.remotePort = socket.remotePort
    // After an earlier request, the socket has the time limit of an idle connection, which would end a blocking query.
    socket.setTimeout(0)
    // Node.js knows of no request on the socket, and would close it when the client closes its sending side.
    socket.removeAllListeners('end')
    socket.on('end', () => this.push(null)).on('close', () => this.destroy())
    this.push(request)
  }

  get timeout(): number | undefined {
    return this.#socket.timeout
  }

  setTimeout(ms: number): this {
    this.#socket.setTimeout(ms)
    return this
  }

  override _read(): void {}

  override _write(bytes: Buffer, _: string, done: (error?: Error | null) => void): void {
    this.#socket.write(bytes, done)
  }

  override _final(): void {
    this.#socket.destroySoon()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#socket.destroy()
    done(error)
  }
}
