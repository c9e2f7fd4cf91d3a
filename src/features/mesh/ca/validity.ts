/** When a root is dropped from the bundle, and when a certificate is about to expire. Used by conditions and `explain`. Pure. */
import type { X509Certificate } from 'node:crypto'
import type { Condition } from '../../../domain/condition.ts'
import { certificatesIn, countCertificates } from './pem.ts'
import type { Root } from './records.ts'

export type Validity = Pick<Root, 'notBeforeMs' | 'notAfterMs'>
type DatedRoot = Pick<Root, 'active' | 'notAfterMs'>

const dayMs = 86_400_000

export const validityOf = ({ validFromDate, validToDate }: X509Certificate): Validity => ({
  notBeforeMs: validFromDate.getTime(),
  notAfterMs: validToDate.getTime(),
})

/** Returns the validity of each certificate in `pem`, earliest expiry first. */
export function validitiesIn(pem: string): Validity[] {
  return certificatesIn(pem)
    .flatMap((certificate) => (certificate ? validityOf(certificate) : []))
    .toSorted((a, b) => a.notAfterMs - b.notAfterMs)
}

/** The active root is never removed, so a wrong clock cannot empty the bundle. Nor is a root whose record has no expiry. */
export const removalMsOf = ({ active, notAfterMs }: DatedRoot): number =>
  active || notAfterMs <= 0 ? Infinity : notAfterMs

/** Infinity if no root will expire. */
export const untilRemovalMs = (roots: readonly DatedRoot[], nowMs: number): number =>
  Math.min(...roots.map((root) => removalMsOf(root) - nowMs).filter((ms) => ms > 0))

/**
 * The roots to distribute. Among roots with the same name and key, Envoy tries only the first, even if it has expired. The
 * root that expires last therefore comes first, which protects a proxy that no longer receives updates.
 */
export function currentRoots<R extends DatedRoot>(roots: readonly R[], nowMs: number): R[] {
  return roots.filter((root) => nowMs < removalMsOf(root)).toSorted((a, b) => b.notAfterMs - a.notAfterMs)
}

/** A rotation takes twice the lifetime of a leaf. */
export function isRootExpiring({ notBeforeMs, notAfterMs }: Validity, nowMs: number, leafMs = 0): boolean {
  return notAfterMs - nowMs < Math.min((notAfterMs - notBeforeMs) / 3, Math.max(90 * dayMs, 2 * leafMs))
}

/** An intermediate is renewed after half of its lifetime, unless it expires together with the root. */
export function isIntermediateOverdue(own: Validity, root: Validity, nowMs: number): boolean {
  return own.notAfterMs - nowMs < 0.4 * (own.notAfterMs - own.notBeforeMs) && own.notAfterMs < root.notAfterMs
}

/** For a certificate that the operator renews. Tools usually do that with a third of its life left. */
export function isExpiring({ notBeforeMs, notAfterMs }: Validity, nowMs: number): boolean {
  return notAfterMs - nowMs < Math.min((notAfterMs - notBeforeMs) / 5, 30 * dayMs)
}

export const endText = (endMs: number, nowMs: number): string =>
  `${endMs > nowMs ? 'expires' : 'expired'} at ${new Date(endMs).toISOString()}`

/** A certificate that the operator renews. */
export interface Supplied extends Validity {
  readonly subject: string
  readonly remedy: string
}

/** The CAs that follow the root in `RootCert`. Proxies trust them too, and some reject a chain that ends in an expired CA. */
export function appendedTo({ rootCert, notAfterMs }: Pick<Root, 'rootCert' | 'notAfterMs'>): Supplied[] {
  // Conditions ask every few seconds, and most roots stand alone.
  if (countCertificates(rootCert) < 2) return []
  const remedy = 'renew or remove it with proconsul connect ca set-config'
  return validitiesIn(rootCert)
    .filter((each) => each.notAfterMs < notAfterMs)
    .map((each) => ({ ...each, subject: 'a certificate that follows the root in RootCert', remedy }))
}

/** One condition, which names the certificate that expires first. */
export function expiryConditions(all: readonly Supplied[], nowMs: number): Condition[] {
  const [first, ...others] = all
    .filter((each) => isExpiring(each, nowMs))
    .toSorted((a, b) => a.notAfterMs - b.notAfterMs)
  if (!first) return []
  const more = others.length > 0 ? `, and ${others.length} more expire soon` : ''
  const message = `${first.subject} ${endText(first.notAfterMs, nowMs)}${more}; ${first.remedy}`
  return [{ code: 'mesh-certificate-expiring', message }]
}
