import { Server, type SecureContextOptions, type TlsOptions, type TLSSocket } from 'node:tls'
import { trusting } from '../base/net/trust.ts'
import type { TlsSettings } from '../ports/tls.ts'

/** Converts the configured certificates and rules for Node.js. */
export function contextOptions(settings: TlsSettings): SecureContextOptions {
  const { certificate, key, authorities, minVersion, ciphers, curves } = settings
  return {
    minVersion,
    ...(certificate !== undefined && { cert: certificate }),
    ...(key !== undefined && { key }),
    ...trusting(authorities),
    ...(ciphers !== undefined && { ciphers }),
    ...(curves !== undefined && { ecdhCurve: curves }),
  }
}

/** Like `tls.createServer`, which drops `allowPartialTrustChain`. */
export function createTlsServer(options: TlsOptions, onSecure: (socket: TLSSocket) => void): Server {
  return new PartialChainServer(options, onSecure)
}

interface ServerInternals {
  readonly _sharedCreds: { readonly context: { setAllowPartialTrustChain(): void } }
}

/**
 * Node.js has no public way to reach the context of a server. Marking the authorities as `TRUSTED CERTIFICATE` needs
 * none, but OpenSSL then ignores their dates and purposes.
 */
class PartialChainServer extends Server {
  /** The constructor calls this too. */
  override setSecureContext(options: SecureContextOptions): void {
    super.setSecureContext(options)
    const { _sharedCreds: shared } = this as unknown as ServerInternals
    if (options.allowPartialTrustChain) shared.context.setAllowPartialTrustChain()
  }
}
