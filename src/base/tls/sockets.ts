/**
 * The TLS servers, clients and contexts of Node.js, with two corrections: every listed authority is a trust anchor, and only an
 * option turns verification off, never `NODE_TLS_REJECT_UNAUTHORIZED`. The linter keeps other folders from creating their own.
 */
import {
  connect,
  createSecureContext,
  Server,
  TLSSocket,
  type ConnectionOptions,
  type SecureContext,
  type SecureContextOptions,
  type TlsOptions,
} from 'node:tls'

/** By default, OpenSSL only accepts a chain that ends in a self-signed root. */
const anyAnchor = { allowPartialTrustChain: true } as const

export function createTlsContext(options: SecureContextOptions): SecureContext {
  return createSecureContext({ ...options, ...anyAnchor })
}

export function clientOptions<Options extends { rejectUnauthorized?: boolean | undefined }>(
  options: Options,
): Options {
  return { ...options, ...anyAnchor, rejectUnauthorized: options.rejectUnauthorized !== false }
}

export function connectTls(options: ConnectionOptions, onSecure?: () => void): TLSSocket {
  return connect(clientOptions(options), onSecure)
}

export function createTlsServer(options: TlsOptions, onSecure: (socket: TLSSocket) => void): Server {
  return new PartialChainServer(options, onSecure)
}

export const isTlsSocket = (socket: unknown): socket is TLSSocket => socket instanceof TLSSocket

interface ServerInternals {
  readonly _sharedCreds: { readonly context: { setAllowPartialTrustChain(): void } }
}

/**
 * A server of Node.js drops `allowPartialTrustChain`, and there is no public way to reach its context. Marking the authorities as
 * `TRUSTED CERTIFICATE` needs none, but OpenSSL then ignores their dates and purposes.
 */
class PartialChainServer extends Server {
  /** The constructor calls this too. */
  override setSecureContext(options: SecureContextOptions): void {
    super.setSecureContext(options)
    const { _sharedCreds: shared } = this as unknown as ServerInternals
    shared.context.setAllowPartialTrustChain()
  }
}
