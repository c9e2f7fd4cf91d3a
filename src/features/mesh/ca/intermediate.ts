/** A secondary datacenter shares the roots of the primary one, and signs with an intermediate from there. */
import { X509Certificate, createPublicKey } from 'node:crypto'
import { activeRootOf, bitsOf, crossCertsOf, keyIdOf, signerOf, withActiveRoot } from './authority.ts'
import { settingsIn } from './configuration.ts'
import { joinPem, type Root, type Roots } from './records.ts'
import type { Authority } from './tables.ts'

/** True without an intermediate of the primary's active root, before it is valid, and in the second half of its life. */
export function needsIntermediate(authority: Authority, primary: Roots, nowMs: number): boolean {
  const [signer, root] = [signerOf(authority), activeRootOf(authority)]
  if (!signer || signer.isRoot || root?.id !== primary.activeRootId) return true
  if (bitsOf(signer.key) !== settingsIn(authority.configuration.config).PrivateKeyBits) return true
  return isDue(signer.certificate, root.notAfterMs, nowMs)
}

function isDue({ validFromDate, validToDate }: X509Certificate, rootEndMs: number, nowMs: number): boolean {
  const [fromMs, toMs] = [validFromDate.getTime(), validToDate.getTime()]
  // A new one would end with the root too.
  return nowMs < fromMs || (nowMs >= (fromMs + toMs) / 2 && toMs < rootEndMs)
}

const isValid = ({ validFromDate, validToDate }: X509Certificate, nowMs: number): boolean =>
  validFromDate.getTime() <= nowMs && nowMs < validToDate.getTime()

/** With a wrong clock on either side, each new intermediate is due at once. It is only taken if there is none, or if it helps. */
function refuseIfNoBetter(authority: Authority, fresh: X509Certificate, root: Root, nowMs: number): void {
  const held = signerOf(authority)
  if (
    !held ||
    held.isRoot ||
    activeRootOf(authority)?.id !== root.id ||
    !isDue(fresh, root.notAfterMs, nowMs)
  )
    return
  if (isValid(fresh, nowMs) && !isValid(held.certificate, nowMs)) return
  const period = `${fresh.validFromDate.toISOString()} to ${fresh.validToDate.toISOString()}`
  throw new Error(
    `it signed an intermediate that is valid from ${period}; compare the clocks of both leaders`,
  )
}

interface Primary {
  readonly roots: Roots
  /** Both are PEM. Rejects with the reason. */
  sign(publicKey: string): Promise<string>
}

/** Makes a key, which never leaves this datacenter, and has the primary one sign it. */
export async function withIntermediate(
  authority: Authority,
  primary: Primary,
  wallNowMs: () => number,
): Promise<Authority> {
  const { newKey, pemOf, signingKeyIdOf } = await import('./certificates.ts')
  const { roots, activeRootId, trustDomain } = primary.roots
  const active = roots.find(({ id }) => id === activeRootId)
  if (!active) throw new Error('it has no active root')
  const settings = settingsIn(authority.configuration.config)
  const key = await newKey(settings)
  const intermediateCert = joinPem([await primary.sign(pemOf(createPublicKey(key)))])
  const certificate = new X509Certificate(intermediateCert)
  if (
    !certificate.checkPrivateKey(key) ||
    !certificate.verify(new X509Certificate(active.rootCert).publicKey)
  )
    throw new Error('its root changed while it signed')
  const nowMs = wallNowMs()
  refuseIfNoBetter(authority, certificate, active, nowMs)
  const root = {
    ...active,
    signingKeyId: signingKeyIdOf(certificate),
    intermediateCerts: [...crossCertsOf(active, nowMs), intermediateCert],
    rotatedOutAtMs: undefined,
  }
  const stored = {
    id: keyIdOf(settings, false),
    privateKey: pemOf(key),
    rootCert: root.rootCert,
    intermediateCert,
  }
  const configuration = { ...authority.configuration, clusterId: trustDomain.replace(/\.consul$/, '') }
  // Other datacenters may still use leaves of roots that this one has never had.
  const unknown = roots
    .filter(({ id }) => !authority.roots.some((own) => own.id === id))
    .map((old) => ({ ...old, rotatedOutAtMs: nowMs }))
  return withActiveRoot(
    { ...authority, configuration, roots: [...authority.roots, ...unknown] },
    { root, key: stored },
    nowMs,
  )
}
