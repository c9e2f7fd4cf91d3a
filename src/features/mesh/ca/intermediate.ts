/**
 * A secondary datacenter shares the primary's roots, and signs with an intermediate that the primary
 * issues. With Vault, the primary uses an intermediate too.
 */
import { X509Certificate, createPublicKey, type KeyObject } from 'node:crypto'
import type { Unstamped } from '../../../state/index.ts'
import { activeRootOf, bitsOf, crossCertsOf, issuerOf, keyIdOf, withActiveRoot } from './authority.ts'
import { settingsIn } from './configuration.ts'
import { proofOf, type ProvenKey } from './proof.ts'
import type { Root } from './records.ts'
import type { Authority } from './tables.ts'
import type { Vault } from './vault/vault.ts'

/** True if there is no intermediate under the primary's active root, or if it is not valid yet or past half of its lifetime. */
export function needsIntermediate(authority: Authority, activeRootId: string, nowMs: number): boolean {
  const [issuer, root] = [issuerOf(authority), activeRootOf(authority)]
  if (!issuer || issuer.isRoot || root?.id !== activeRootId) return true
  const { certificate } = issuer
  if (bitsOf(certificate.publicKey) !== settingsIn(authority.configuration.config).PrivateKeyBits) return true
  return isDue(certificate, root.notAfterMs, nowMs)
}

function isDue({ validFromDate, validToDate }: X509Certificate, rootEndMs: number, nowMs: number): boolean {
  const [fromMs, toMs] = [validFromDate.getTime(), validToDate.getTime()]
  // Renewal is pointless if the intermediate already expires with the root.
  return nowMs < fromMs || (nowMs >= (fromMs + toMs) / 2 && toMs < rootEndMs)
}

const isValid = ({ validFromDate, validToDate }: X509Certificate, nowMs: number): boolean =>
  validFromDate.getTime() <= nowMs && nowMs < validToDate.getTime()

/** With a wrong clock on either side, each new intermediate is due immediately. Accept it only if there is none, or if it is better. */
function refuseIfNoBetter(
  authority: Authority,
  fresh: X509Certificate,
  root: Unstamped<Root>,
  nowMs: number,
): void {
  const held = issuerOf(authority)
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
    `it signed an intermediate that is valid from ${period}; compare the clocks of both leaders, or of the leader and Vault`,
  )
}

interface Primary {
  readonly roots: {
    readonly roots: readonly Unstamped<Root>[]
    readonly activeRootId: string
    readonly trustDomain: string
  }
  /** Resolves with PEM. Rejects with the reason. */
  sign(key: ProvenKey): Promise<string>
}

/** Generates a key, which never leaves this datacenter or its Vault, and has the primary datacenter sign it. */
export async function withIntermediate(
  authority: Authority,
  primary: Primary,
  wallNowMs: () => number,
  vault?: Vault,
): Promise<Authority> {
  const { newKey, pemOf, signingKeyIdOf } = await import('./certificates.ts')
  const { roots, activeRootId, trustDomain } = primary.roots
  const active = roots.find(({ id }) => id === activeRootId)
  if (!active) throw new Error('it has no active root')
  const settings = settingsIn(authority.configuration.config)
  const sign = async (own: ProvenKey): Promise<X509Certificate> => {
    const fresh = new X509Certificate(await primary.sign(own))
    if (
      !fresh.publicKey.equals(own.publicKey) ||
      !fresh.verify(new X509Certificate(active.rootCert).publicKey)
    )
      throw new Error('its root changed during signing')
    refuseIfNoBetter(authority, fresh, active, wallNowMs())
    return fresh
  }
  const withOwnKey = async (key: KeyObject): Promise<[X509Certificate, string]> => [
    await sign({ publicKey: createPublicKey(key), proof: proofOf(key) }),
    pemOf(key),
  ]
  const [certificate, privateKey] = vault
    ? ([await vault.newIntermediate({ root: active.rootCert, trustDomain }, sign), ''] as const)
    : await withOwnKey(await newKey(settings))
  const [intermediateCert, nowMs] = [certificate.toString(), wallNowMs()]
  const root = {
    ...active,
    signingKeyId: signingKeyIdOf(certificate),
    intermediateCerts: [...crossCertsOf(active, nowMs), intermediateCert],
    rotatedOutAtMs: undefined,
  }
  const stored = { id: keyIdOf(settings, false), privateKey, rootCert: root.rootCert, intermediateCert }
  const configuration = { ...authority.configuration, clusterId: trustDomain.replace(/\.consul$/, '') }
  // Other datacenters may still use leaves of roots that this one has never had.
  const unknown = roots
    .filter(({ id }) => !authority.roots.some((own) => own.id === id))
    .map((old) => ({ ...old, rotatedOutAtMs: nowMs }))
  return withActiveRoot(
    { ...authority, configuration, roots: [...authority.roots, ...unknown] },
    { root, key: vault ? undefined : stored },
    nowMs,
  )
}
