/** The canonical PEM form in which certificates are stored and returned. Libraries differ in which deviations they tolerate. */
import { X509Certificate } from 'node:crypto'

const block = /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----[^-]*(?:-----END [A-Z\d ]+-----)?/g

/** Ignores any text around the certificates. An unreadable certificate is returned as undefined. */
export function certificatesIn(pem: string): (X509Certificate | undefined)[] {
  return [...pem.matchAll(block)].map(([text]) => {
    try {
      return new X509Certificate(`${text}\n`)
    } catch {
      return undefined
    }
  })
}

/** Much faster than parsing them. */
export const countCertificates = (pem: string): number => pem.match(block)?.length ?? 0

/** Re-encodes the certificates from their parsed form. Text without any certificate is returned unchanged. */
export function normalPem(pem: string): string {
  return (
    certificatesIn(pem)
      .flatMap((certificate) => certificate?.toString() ?? [])
      .join('') || pem
  )
}
