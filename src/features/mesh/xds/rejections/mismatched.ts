import { isMismatchedPair } from '../../ca/certificate-files.ts'
import type { Resource } from '../../envoy/resource.ts'

type Files = Readonly<Record<'certificate_chain' | 'private_key', { readonly filename: string }>>

/**
 * The secrets whose certificate does not match its key, as in the middle of a renewal. They must not be
 * resent. Envoy would reject such a pair and keep serving, but it would also keep the pair, and then reject
 * the next change of the listener, which closes the port.
 */
export async function mismatchedAmong(secrets: readonly Resource[]): Promise<string[]> {
  const names: string[] = []
  for (const { name, json } of secrets) {
    const files = json['tls_certificate'] as Files | undefined
    if (files && (await isMismatchedPair(files.certificate_chain.filename, files.private_key.filename)))
      names.push(name)
  }
  return names
}
