/**
 * gRPC over TLS, with one call for each connection. The gRPC library can neither choose a certificate by the server
 * name, nor limit a stranger to less than an admitted peer, so this uses HTTP/2 directly.
 */
import { once } from 'node:events'
import {
  performServerHandshake,
  type Http2Session,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2'
import type { Socket } from 'node:net'
import { unescape } from 'node:querystring'
import type { TLSSocket } from 'node:tls'
import { MiB } from '../../../formats/bytes.ts'
import { http2Over } from '../../../net/tls/http2.ts'
import { connectTls, createTlsContext, createTlsServer } from '../../../net/tls/sockets.ts'
import { excerpt, PeerError, type CallStatus } from '../protocol/peer-error.ts'
import type { AcceptCall, CallHandler, OpenCall } from './transport.ts'

const contentType = { 'content-type': 'application/grpc' }
/** With the default of 64 KiB, a service of 1 MiB would take sixteen round trips. */
const windowBytes = MiB
/** How long the other side has to read the last messages of a call. */
const lingerMs = 2_000

/** A failure also ends the stream, whose reader reports it. */
const ignore = (): void => {}

export const openCall: OpenCall = async (socket, { serverName, roots, method }, signal) => {
  const secure = connectTls({ socket, servername: serverName, ca: [...roots], ALPNProtocols: ['h2'] })
  await once(secure.on('error', ignore), 'secureConnect', { signal }).catch((error: unknown) => {
    secure.destroy()
    throw handshakeError(signal.aborted ? signal.reason : error, secure)
  })
  const session = http2Over(secure, new URL(`https://${serverName}`)).on('error', ignore)
  session.once('connect', () => widenWindows(session))
  let status: CallStatus | undefined
  const noteStatus = ({ 'grpc-status': code, 'grpc-message': text = '' }: IncomingHttpHeaders): void => {
    if (code !== undefined) status = { code: Number(code), text: unescape(String(text)) }
  }
  const stream = session.request({ ':method': 'POST', ':path': method, te: 'trailers', ...contentType })
  stream.on('response', noteStatus).on('trailers', noteStatus).on('error', ignore)
  return {
    stream,
    status: () => status,
    close() {
      stream.end()
      closeSoon(session, secure)
    },
  }
}

function handshakeError(error: unknown, { authorizationError }: TLSSocket): PeerError {
  if (error instanceof PeerError) return error
  const { code = '', message } = error as NodeJS.ErrnoException
  if (authorizationError) return new PeerError('certificate', `its certificate is wrong: ${excerpt(message)}`)
  // This is how a server of ours answers a name for which it has no certificate.
  if (code.endsWith('HANDSHAKE_FAILURE')) return new PeerError('unknown-peering', 'it refuses the handshake')
  return new PeerError('unreachable', `the TLS handshake failed: ${code || excerpt(message)}`)
}

export const acceptCall: AcceptCall = (socket, handler) => {
  const server = createTlsServer(
    {
      ALPNProtocols: ['h2'],
      minVersion: 'TLSv1.3',
      SNICallback(name, done) {
        const identity = handler.identityOf(name)
        done(null, identity && createTlsContext({ cert: identity.certificate, key: identity.privateKey }))
      },
    },
    (secure) => serveFirstStream(secure.on('error', ignore), socket, handler),
  )
  server.on('tlsClientError', () => socket.destroy()).emit('connection', socket)
}

function serveFirstStream(secure: TLSSocket, socket: Socket, handler: CallHandler): void {
  const session = performServerHandshake(secure, { settings: { maxConcurrentStreams: 1 } }).on(
    'error',
    ignore,
  )
  socket.once('close', () => session.destroy())
  let isTaken = false
  session.on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.on('error', ignore)
    if (isTaken || stream.closed) return stream.close()
    isTaken = true
    stream.respond({ ':status': 200, ...contentType }, { waitForTrailers: true })
    handler.serve({
      stream,
      serverName: secure.servername || '',
      method: headers[':path'] ?? '',
      status: () => undefined,
      admit: () => widenWindows(session),
      ping: () => ping(session),
      close({ code, text }) {
        const trailers = { 'grpc-status': code, 'grpc-message': encodeURIComponent(text.toWellFormed()) }
        if (stream.writable) stream.once('wantTrailers', () => stream.sendTrailers(trailers)).end()
        closeSoon(session, secure)
      },
    })
  })
}

function ping(session: Http2Session): Promise<boolean> {
  if (session.destroyed || session.closed) return Promise.resolve(false)
  return new Promise((resolve) => session.ping((error) => resolve(!error)))
}

function widenWindows(session: Http2Session): void {
  if (session.destroyed) return
  session.settings({ initialWindowSize: windowBytes })
  session.setLocalWindowSize(windowBytes)
}

function closeSoon(session: Http2Session, socket: TLSSocket): void {
  session.close()
  const timer = setTimeout(() => socket.destroy(), lingerMs).unref()
  socket.once('close', () => clearTimeout(timer))
}
