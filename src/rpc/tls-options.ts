import type { SecureContextOptions } from 'node:tls'
import { trusting } from '../net/trust.ts'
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
