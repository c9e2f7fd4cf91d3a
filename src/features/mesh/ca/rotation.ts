/** Turns a new configuration into the next CA, with a new root if it needs one. */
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
import type { Config } from './configuration.ts'
import type { Authority } from './tables.ts'
import type { Path } from './trial.ts'
import { checkedVaultConfig, vaultProvider } from './vault-configuration.ts'
import type { Vaults } from './vaults.ts'

export interface DesiredCa {
  readonly provider: string
  readonly config: Config
  readonly forceWithoutCrossSigning: boolean
}

export interface RotationContext {
  /** Only used if there is no CA yet. */
  readonly clusterId: string
  readonly isPrimary: boolean
  readonly nowMs: number
  readonly vaults: Vaults
}

/** Each rotation adds a root for two leaf lifetimes, and every proxy holds all roots. */
export const rootsMax = 64
const keyFields = ['PrivateKey', 'RootCert', 'PrivateKeyType', 'PrivateKeyBits'] as const
const weekMs = 7 * 24 * 3_600_000

/** Throws if the configuration is invalid. The intermediate of a secondary datacenter is left to its `Keeper`. */
export async function configured(
  before: Authority | undefined,
  wanted: DesiredCa,
  rotation: RotationContext,
): Promise<Authority> {
  const next = { roots: [], keys: [], ...before, configuration: configurationOf(before, wanted, rotation) }
  if (next.configuration.usesVault) return inVault(before, next, rotation)
  const settings = settingsIn(next.configuration.config)
  if (!rotation.isPrimary) {
    if (settings.PrivateKey === '') return next
    throw invalid('only the primary datacenter has a root; set PrivateKey and RootCert there')
  }
  const old = signerOf(before)
  const earlier = settingsIn(before?.configuration.config ?? {})
  const isSameKey = keyFields.every((name) => earlier[name] === settings[name])
  // A former secondary datacenter keeps its intermediate until the operator forces a new root.
  const isKept = old && (old.isRoot || !wanted.forceWithoutCrossSigning)
  return isKept && isSameKey ? next : withNewRoot(before, next, rotation)
}

function configurationOf(
  before: Authority | undefined,
  wanted: DesiredCa,
  rotation: RotationContext,
): Authority['configuration'] {
  const { provider, forceWithoutCrossSigning } = wanted
  const usesVault = provider === vaultProvider
  if (provider !== builtInProvider && !usesVault)
    throw failure('api.failed', { reason: unsupportedProvider(provider) })
  const old = before?.configuration
  const earlier = settingsIn(old?.config ?? {})
  const given = usesVault
    ? checkedVaultConfig(wanted.config, old?.config ?? {})
    : checkedConfig(wanted.config)
  const isKept = given['PrivateKey'] === hidden
  if (isKept && earlier.PrivateKey === '')
    throw invalid(
      `PrivateKey is "${hidden}", which keeps the configured key, but there is none; provide the PEM-encoded key`,
    )
  const config = isKept ? { ...given, PrivateKey: earlier.PrivateKey } : given
  const { LeafCertTTL, test_state: state } = settingsIn(config)
  const endMs = old && LeafCertTTL < earlier.LeafCertTTL ? Math.ceil(rotation.nowMs + earlier.LeafCertTTL) : 0
  return {
    clusterId: old?.clusterId || rotation.clusterId,
    provider,
    config,
    state: state ?? undefined,
    forceWithoutCrossSigning,
    earlierLeavesEndMs: Math.max(old?.earlierLeavesEndMs ?? 0, endMs),
    ...(usesVault && { usesVault }),
  }
}

async function withNewRoot(
  before: Authority | undefined,
  next: Authority,
  rotation: RotationContext,
): Promise<Authority> {
  const { createRoot, pemOf } = await import('./certificates.ts')
  const { chainProblem, rootProblem } = await import('./trial.ts')
  const [{ clusterId, config }, { nowMs }] = [next.configuration, rotation]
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
  const successor = { root, problemWith: (path: Path) => chainProblem(trial, path) }
  const intermediateCerts = await bridgeTo(successor, before, next, rotation)
  return withActiveRoot(next, { root: { ...root, intermediateCerts }, key: stored }, nowMs)
}

/** The root is the default issuer at `RootPKIPath`, so a change of that issuer is also a rotation. */
async function inVault(
  before: Authority | undefined,
  next: Authority,
  rotation: RotationContext,
): Promise<Authority> {
  const vault = await rotation.vaults.of(next.configuration.config)
  await vault.session.keep()
  if (!rotation.isPrimary) return next
  const { ensureVaultIntermediate, rootInVault } = await import('./vault/primary.ts')
  const root = await rootInVault(vault, next)
  if (activeRootOf(before)?.id === root.id) return ensureVaultIntermediate(vault, { ...next, keys: [] })
  const alone = await ensureVaultIntermediate(vault, withActiveRoot(next, { root }, rotation.nowMs))
  const signing = activeRootOf(alone) ?? root
  const intermediate = new X509Certificate(signing.intermediateCerts.join(''))
  const problemWith = (path: Path): Promise<string | undefined> =>
    vault.trialProblem(intermediate, trustDomainOf(next), path)
  const bridge = await bridgeTo({ root, problemWith }, before, next, rotation)
  const intermediateCerts = [...bridge, ...signing.intermediateCerts]
  return withActiveRoot(alone, { root: { ...signing, intermediateCerts } }, rotation.nowMs)
}

interface Successor {
  readonly root: Authority['roots'][number]
  /** Tests the chain with a trial leaf certificate. */
  problemWith(path: Path): Promise<string | undefined>
}

/** Returns the cross-signed certificates of a new root. Throws if the rotation is not possible. */
async function bridgeTo(
  successor: Successor,
  before: Authority | undefined,
  next: Authority,
  rotation: RotationContext,
): Promise<string[]> {
  if (next.roots.length >= rootsMax)
    throw invalid(
      `there are ${rootsMax} roots already; wait until old ones are removed, after twice LeafCertTTL`,
    )
  const [active, { nowMs }] = [activeRootOf(before), rotation]
  if (!before || !active || active.notAfterMs <= nowMs || next.configuration.forceWithoutCrossSigning)
    return []
  // A root that is reactivated keeps the cross-signed certificate from its original predecessor.
  const earlier = next.roots
    .filter(({ id }) => id === successor.root.id)
    .flatMap((each) => crossCertsOf(each, nowMs))
  return [...(await crossCerts(successor, before, next, rotation)), ...earlier.slice(-1)]
}

async function crossCerts(
  { root, problemWith }: Successor,
  before: Authority,
  next: Authority,
  { nowMs, vaults }: RotationContext,
): Promise<string[]> {
  const { crossSign, maySignAuthorities } = await import('./certificates.ts')
  const { rootProblem } = await import('./trial.ts')
  const [signer, { config, usesVault }] = [signerOf(before), before.configuration]
  if (!signer?.isRoot && !usesVault) throw cannotCrossSign('this cluster does not have its private key')
  const old = signer?.certificate ?? new X509Certificate(activeRootOf(before)?.rootCert ?? '')
  const fresh = new X509Certificate(root.rootCert)
  // A root that was only renewed verifies the same leaves.
  if (isSameAuthority(fresh, old)) return []
  if (settingsIn(config).DisableCrossSigning) throw cannotCrossSign('DisableCrossSigning is set')
  if (!maySignAuthorities({ certificate: old })) throw cannotCrossSign('its path length is 0')
  // The last leaf with this certificate is signed when the old root is removed.
  const lifetimeMs = Math.max(weekMs, 3 * settingsIn(next.configuration.config).LeafCertTTL)
  const cross = signer
    ? crossSign(signer, fresh, nowMs, lifetimeMs)
    : await vaults
        .of(config)
        .then((vault) => vault.crossSign(old, fresh))
        .catch(({ message }: Error) => Promise.reject(cannotCrossSign(message)))
  const problem = await problemWith({ chain: [cross], trusted: old.toString() })
  if (problem === undefined) return [cross]
  // Even if the old root is itself faulty, the cross-signed certificate helps the proxies that tolerate the fault.
  if (signer && (await rootProblem({ signer, trustDomain: trustDomainOf(next), nowMs }))) return [cross]
  throw cannotCrossSign(problem)
}

function cannotCrossSign(why: string): Error {
  return failure('api.failed', {
    reason:
      `The current root cannot cross-sign the new one, because ${why}. Set ForceWithoutCrossSigning to rotate anyway; ` +
      'calls may then fail until all proxies know the new root',
  })
}
