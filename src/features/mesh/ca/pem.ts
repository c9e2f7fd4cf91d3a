/** The canonical PEM form in which certificates are stored and returned. Libraries differ in which deviations they tolerate. */
import { X509Certificate } from 'node:crypto'

const block = /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----[^-]*(?:-----END [A-Z\d ]+-----)?/g

/** Skips the text around them. Undefined stands for one that cannot be read. */
export function certificatesIn(pem: string): (X509Certificate | undefined)[] {
  return [...pem.matchAll(block)].map(([text]) => {
    try {
      return new X509Certificate(`${text}\n`)
    } catch {
      return undefined
    }
  })
}

/** Writes the certificates again from their parsed form. A text without any stays as it is. */
export function normalPem(pem: string): string {
  return (
    certificatesIn(pem)
      .flatMap((certificate) => certificate?.toString() ?? [])
      .join('') || pem
  )
}
