/** Performs the TLS handshakes on `ports.grpc_tls`, using the current certificate. */
import type { Socket } from 'node:net'
import type { Server } from 'node:tls'
import { createTlsServer } from '../../../net/tls/sockets.ts'
import type { TlsSettings, TlsSource } from '../../../ports/tls.ts'
import { causeOf, clientOf, type Refusals } from '../../../rpc/refusals.ts'
import { contextOptions } from '../../../rpc/tls-options.ts'

interface Parts {
  readonly refusals: Refusals
  /** Gets each connection after its handshake. */
  readonly serve: (socket: Socket) => void
}

const handshakeMs = 10_000

/** Returns the function that takes new connections, or undefined if the files are unusable. */
export function openTlsPort(source: TlsSource, parts: Parts): ((socket: Socket) => void) | undefined {
  if (!source.current) return undefined
  let server: Server | undefined
  source.onChange(() => (server = undefined))
  return (socket) => {
    const settings = source.current
    if (settings?.certificate === undefined) {
      parts.refusals.add(socket.remoteAddress ?? '', 'this agent has no certificate yet')
      return void socket.destroy()
    }
    server ??= serverFor(settings, parts)
    server.emit('connection', socket)
  }
}

function serverFor(settings: TlsSettings, { serve, refusals }: Parts): Server {
  const { verifyIncoming } = settings
  const verifying = { requestCert: verifyIncoming, rejectUnauthorized: verifyIncoming }
  const options = {
    ...contextOptions(settings),
    ...verifying,
    ALPNProtocols: ['h2'],
    handshakeTimeout: handshakeMs,
  }
  const server = createTlsServer(options, (socket) => serve(socket.on('error', () => {})))
  return server.on('tlsClientError', (error, socket) => {
    refusals.add(clientOf(socket), causeOf(socket.authorizationError ?? error))
    socket.destroy()
  })
}
