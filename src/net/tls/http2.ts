/** HTTP/2 clients, which get their TLS from `sockets.ts` instead of opening their own. */
import { connect, type ClientHttp2Session } from 'node:http2'
import type { Duplex } from 'node:stream'

export function http2Over(socket: Duplex, authority: URL): ClientHttp2Session {
  // Otherwise a response header with a space at its end is dropped silently.
  return connect(authority, { createConnection: () => socket, strictFieldWhitespaceValidation: false })
}
