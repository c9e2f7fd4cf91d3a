/** Roots for libraries that end a chain only at a self-signed certificate, as gRPC's do in Node.js, Python and C++. */
import { certificatesIn } from './pem.ts'
import { joinPem, trustedPem, type Roots } from './records.ts'

/**
 * Like `trustedPem`, but a CA that another one signed appears as its own issuer. Its name, key, dates and constraints stay. Its
 * signature becomes meaningless, and no library checks that of a certificate which it trusts.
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
