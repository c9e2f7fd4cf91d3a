/** Trust anchors for libraries that require a self-signed root, such as gRPC for Node.js, Python and C++. */
import { certificatesIn } from './pem.ts'
import { joinPem, trustedPem, type Roots } from './records.ts'

/**
 * Like `trustedPem`, but a CA that was signed by another CA is rewritten as self-issued, keeping its name, key, dates and
 * constraints. Its signature becomes invalid, but no library verifies the signature of a trust anchor.
 */
export async function selfIssuedPem(roots: Roots): Promise<string> {
  const all = certificatesIn(trustedPem(roots)).flatMap((certificate) => certificate ?? [])
  const anchors = all.map(async (certificate) => {
    if (certificate.checkIssued(certificate)) return certificate.toString()
    const { asSelfIssued } = await import('../../../rpc/certificate.ts')
    return asSelfIssued(certificate)
  })
  return joinPem(await Promise.all(anchors))
}
