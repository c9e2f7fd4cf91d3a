/**
 * The TLS servers, clients and contexts of Node.js, with two corrections: every listed CA is a trust anchor, and only an option turns
 * verification off, never `NODE_TLS_REJECT_UNAUTHORIZED`. The linter keeps other directories from creating their own.
 */
import { getBuiltinModule } from 'node:process'
import type { Duplex } from 'node:stream'
import type {
  ConnectionOptions,
  SecureContext,
  SecureContextOptions,
  Server,
  TlsOptions,
  TLSSocket,
} from 'node:tls'
import { allowPartialTrustChain } from '../../system/node-internals/tls-server.ts'

/** Loaded lazily, because Node.js then reads all system certificates. Most commands do not need TLS. */
const tls = () => getBuiltinModule('node:tls')

/** By default, OpenSSL only accepts a chain that ends in a self-signed root. */
const anyAnchor = { allowPartialTrustChain: true } as const

export function createTlsContext(options: SecureContextOptions): SecureContext {
  return tls().createSecureContext({ ...options, ...anyAnchor })
}

export function clientOptions<Options extends { rejectUnauthorized?: boolean | undefined }>(
  options: Options,
): Options {
  return { ...options, ...anyAnchor, rejectUnauthorized: options.rejectUnauthorized !== false }
}

/** The socket comes from `net/dial/`. */
export function connectTls(
  options: ConnectionOptions & { readonly socket: Duplex },
  onSecure?: () => void,
): TLSSocket {
  return tls().connect(clientOptions(options), onSecure)
}

export const isTlsSocket = (socket: unknown): socket is TLSSocket => socket instanceof tls().TLSSocket

export function createTlsServer(options: TlsOptions, onSecure: (socket: TLSSocket) => void): Server {
  class PartialChainServer extends tls().Server {
    /** The constructor calls this too. */
    override setSecureContext(context: SecureContextOptions): void {
      super.setSecureContext(context)
      allowPartialTrustChain(this)
    }
  }
  return new PartialChainServer(options, onSecure)
}
