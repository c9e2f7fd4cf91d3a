import { TLSSocket } from '../tls/socket.ts'

/** As in `@grpc/grpc-js`, a call does not see a certificate that was not trusted. Only the socket has it. */
export function authContextOf(socket: unknown): object {
  if (!(socket instanceof TLSSocket && socket.authorized)) return {}
  return { transportSecurityType: 'ssl', sslPeerCertificate: socket.getPeerCertificate() }
}
