/** gRPC credentials that follow the rules of `sockets.ts`. */
import type { PeerCertificate, SecureContext } from 'node:tls'
import { ChannelCredentials, ServerCredentials } from '@grpc/grpc-js'

export type IdentityCheck = (host: string, certificate: PeerCertificate) => Error | undefined

export function secureChannel(
  context: SecureContext,
  checkServerIdentity: IdentityCheck,
): ChannelCredentials {
  return ChannelCredentials.createFromSecureContext(context, {
    checkServerIdentity,
    rejectUnauthorized: true,
  })
}

export const plainChannel = (): ChannelCredentials => ChannelCredentials.createInsecure()

/** Servers get their connections after the handshake, from `createTlsServer`. */
export const plainServer = (): ServerCredentials => ServerCredentials.createInsecure()
