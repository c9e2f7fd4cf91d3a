/** The OpenSSL context of a TLS server. */
import type { Server } from 'node:tls'

interface ServerInternals {
  readonly _sharedCreds?: { readonly context?: { setAllowPartialTrustChain?(): void } }
}

/**
 * A TLS server drops the option `allowPartialTrustChain`. Marking the CAs as `TRUSTED CERTIFICATE` would need no internals, but OpenSSL
 * then ignores their dates and purposes. Throws if Node.js lacks the internals, because the server would reject valid clients.
 */
export function allowPartialTrustChain(server: Server): void {
  const { _sharedCreds: shared } = server as ServerInternals
  if (!shared?.context?.setAllowPartialTrustChain)
    throw new Error(
      `TLS servers do not work on Node.js ${process.version}; update Proconsul, or go back to an earlier Node.js`,
    )
  shared.context.setAllowPartialTrustChain()
}
