/** Turns a new configuration into the next authority, with a new root if it needs one. */
import { X509Certificate } from 'node:crypto'
import { failure } from '../../../base/failure.ts'
import {
  activeRootOf,
  crossCertsOf,
  isSameAuthority,
  keyIdOf,
  signerOf,
  trustDomainOf,
  withActiveRoot,
} from './authority.ts'
import {
  builtInProvider,
  checkedConfig,
  hidden,
  invalid,
  settingsIn,
  unsupportedProvider,
} from './configuration.ts'
import type { Config, Settings } from './configuration.ts'
import type { Authority } from './tables.ts'
import type { Trial } from './trial.ts'

export interface Wanted {
  readonly provider: string
  readonly config: Config
  readonly forceWithoutCrossSigning: boolean
}

export interface Place {
  /** Counts only if there is no authority yet. */
  readonly clusterId: string
  readonly isPrimary: boolean
  readonly nowMs: number
}

/** Each rotation adds one for two lifetimes of a leaf, and every proxy holds them all. */
export const rootsMax = 64
const keyFields = ['PrivateKey', 'RootCert', 'PrivateKeyType', 'PrivateKeyBits'] as const
const weekMs = 7 * 24 * 3_600_000

/** Throws if the configuration is invalid. A secondary datacenter only stores it, and its leader gets the intermediate. */
export async function configured(
  before: Authority | undefined,
  wanted: Wanted,
  place: Place,
): Promise<Authority> {
  const next = { roots: [], keys: [], ...before, configuration: configurationOf(before, wanted, place) }
  const settings = settingsIn(next.configuration.config)
  if (!place.isPrimary) {
    if (settings.PrivateKey === '') return next
    throw invalid('only the primary datacenter has a root; set PrivateKey and RootCert there')
  }
  const old = signerOf(before)
  const earlier = settingsIn(before?.configuration.config ?? {})
  const isSameKey = keyFields.every((name) => earlier[name] === settings[name])
  return old?.isRoot && isSameKey ? next : withNewRoot(before, next, place.nowMs)
}

function configurationOf(
  before: Authority | undefined,
  wanted: Wanted,
  place: Place,
): Authority['configuration'] {
  const { provider, forceWithoutCrossSigning } = wanted
  if (provider !== builtInProvider) throw failure('api.failed', { reason: unsupportedProvider(provider) })
  const old = before?.configuration
  const earlier = settingsIn(old?.config ?? {})
  const given = checkedConfig(wanted.config)
  const isKept = given['PrivateKey'] === hidden
  if (isKept && earlier.PrivateKey === '')
    throw invalid(
      `PrivateKey is "${hidden}", which keeps the configured key, but there is none; give the key in PEM`,
    )
  const config = isKept ? { ...given, PrivateKey: earlier.PrivateKey } : given
  const { LeafCertTTL, test_state: state } = settingsIn(config)
  const endMs = old && LeafCertTTL < earlier.LeafCertTTL ? Math.ceil(place.nowMs + earlier.LeafCertTTL) : 0
  return {
    clusterId: old?.clusterId || place.clusterId,
    provider,
    config,
    state: state ?? undefined,
    forceWithoutCrossSigning,
    earlierLeavesEndMs: Math.max(old?.earlierLeavesEndMs ?? 0, endMs),
  }
}

async function withNewRoot(
  before: Authority | undefined,
  next: Authority,
  nowMs: number,
): Promise<Authority> {
  const { createRoot, pemOf } = await import('./certificates.ts')
  const { rootProblem } = await import('./trial.ts')
  const { clusterId, config, forceWithoutCrossSigning } = next.configuration
  const settings = settingsIn(config)
  const { root, key } = await createRoot(settings, clusterId, nowMs)
  const signer = { certificate: new X509Certificate(root.rootCert), key, isRoot: true }
  const trial = { signer, trustDomain: trustDomainOf(next), nowMs }
  const problem = await rootProblem(trial)
  if (problem !== undefined) throw invalid(`proxies cannot use this root: ${problem}`)
  const stored = {
    id: keyIdOf(settings, true),
    privateKey: pemOf(key),
    rootCert: root.rootCert,
    intermediateCert: '',
  }
  const active = activeRootOf(before)
  if (active?.id === root.id) {
    const same = { ...active, rootCert: root.rootCert, signingKeyId: root.signingKeyId }
    return withActiveRoot(next, { root: same, key: stored }, nowMs)
  }
  if (next.roots.length >= rootsMax)
    throw invalid(
      `there are ${rootsMax} roots already; wait until old ones are removed, after twice LeafCertTTL`,
    )
  const isBridged = before && active && active.notAfterMs > nowMs && !forceWithoutCrossSigning
  // A root that returns is still vouched for by its first predecessor.
  const earlier = next.roots.filter(({ id }) => id === root.id).flatMap((each) => crossCertsOf(each, nowMs))
  const intermediateCerts = isBridged
    ? [...(await crossCerts(before, trial, settings)), ...earlier.slice(-1)]
    : []
  return withActiveRoot(next, { root: { ...root, intermediateCerts }, key: stored }, nowMs)
}

async function crossCerts(before: Authority, trial: Trial, settings: Settings): Promise<string[]> {
  const { crossSign, maySignAuthorities } = await import('./certificates.ts')
  const { chainProblem, rootProblem } = await import('./trial.ts')
  const old = signerOf(before)
  if (!old?.isRoot) throw cannotCrossSign('this cluster does not have its private key')
  const root = trial.signer.certificate
  // A root that was only renewed verifies the same leaves.
  if (isSameAuthority(root, old.certificate)) return []
  if (settingsIn(before.configuration.config).DisableCrossSigning)
    throw cannotCrossSign('DisableCrossSigning is set')
  if (!maySignAuthorities(old)) throw cannotCrossSign('its path length is 0')
  // The last leaf with this certificate is signed when the old root is removed.
  const chain = [crossSign(old, root, trial.nowMs, Math.max(weekMs, 3 * settings.LeafCertTTL))]
  const problem = await chainProblem(trial, { chain, trusted: old.certificate.toString() })
  // An old root with a fault of its own still vouches for the new one to those proxies that overlook it.
  if (problem !== undefined && (await rootProblem({ ...trial, signer: old })) === undefined)
    throw cannotCrossSign(problem)
  return chain
}

function cannotCrossSign(why: string): Error {
  return failure('api.failed', {
    reason:
      `The current root cannot cross-sign the new one, because ${why}. Set ForceWithoutCrossSigning to rotate anyway; ` +
      'calls may then fail until all proxies know the new root',
  })
}
