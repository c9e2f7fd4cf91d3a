/** Checks a certificate with an in-memory handshake, which applies exactly the same rules as a real connection. */
import { duplexPair } from 'node:stream'
import type { PeerCertificate, SecureContextOptions } from 'node:tls'
import { connectTls, createTlsServer } from './sockets.ts'

export type Role = 'server' | 'client'

/** The error code for each role in which the certificate is rejected. `shown` is set if the handshake got as far as presenting it. */
export type Verdict = Partial<Record<Role, string>> & { readonly shown?: PeerCertificate }

export async function handshakeWithItself(context: SecureContextOptions): Promise<Verdict> {
  const options = { ...context, rejectUnauthorized: false }
  const [near, far] = duplexPair()
  const { promise, resolve } = Promise.withResolvers<Verdict>()
  const fail = ({ code, message }: NodeJS.ErrnoException): void =>
    resolve({ server: code ?? message, client: code ?? message })
  const server = createTlsServer({ ...options, requestCert: true }, (accepted) => {
    accepted.on('error', () => {})
    resolve({
      ...(!caller.authorized && { server: String(caller.authorizationError) }),
      ...(!accepted.authorized && { client: String(accepted.authorizationError) }),
      shown: accepted.getPeerCertificate(),
    })
  })
  server.on('tlsClientError', fail).emit('connection', far)
  const caller = connectTls({ ...options, socket: near, checkServerIdentity: () => undefined }).on(
    'error',
    fail,
  )
  return promise.finally(() => {
    for (const stream of [caller, far]) stream.destroy()
  })
}
