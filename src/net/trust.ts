import type { SecureContextOptions } from 'node:tls'

export type Trust = Pick<SecureContextOptions, 'ca' | 'allowPartialTrustChain'>

/**
 * TLS options that trust exactly the listed certificates (PEM), and neither their parents nor their siblings. By default, OpenSSL only
 * accepts a chain that ends in a self-signed root. If none are listed, the same applies to the system's CAs and those in
 * `NODE_EXTRA_CA_CERTS`.
 */
export function trusting(authorities: string | Buffer | readonly string[] | undefined): Trust {
  if (authorities === undefined || authorities.length === 0) return { allowPartialTrustChain: true }
  const ca = typeof authorities === 'string' || 'byteLength' in authorities ? authorities : [...authorities]
  return { ca, allowPartialTrustChain: true }
}
