/** The root and the intermediate of a primary datacenter, in Vault. */
import { X509Certificate } from 'node:crypto'
import { failure } from '../../../../base/failure.ts'
import { ownIdOf } from '../../../../rpc/certificate.ts'
import { activeRootOf, bitsOf, supportedKeys, trustDomainOf } from '../authority.ts'
import { rootRecordOf } from '../certificates.ts'
import { invalid } from '../configuration.ts'
import { needsIntermediate, withIntermediate } from '../intermediate.ts'
import type { ProvenKey } from '../proof.ts'
import { vaultRootName } from '../records.ts'
import type { Authority } from '../tables.ts'
import { encodingProblem } from '../trial.ts'
import type { Vault } from './vault.ts'

export async function rootInVault(vault: Vault, authority: Authority): Promise<Authority['roots'][number]> {
  const root = await vault.root(trustDomainOf(authority))
  const problem = problemOf(root, vault.wallNowMs())
  if (problem !== undefined) throw invalid(`proxies cannot use the root at RootPKIPath: ${problem}`)
  return { ...rootRecordOf(root, authority.configuration.clusterId), name: vaultRootName }
}

function problemOf(root: X509Certificate, nowMs: number): string | undefined {
  const { validFromDate: from, validToDate: to } = root
  if (bitsOf(root.publicKey) === undefined) return `its key must be ${supportedKeys}`
  if (!ownIdOf(root)) return 'it needs a subject key identifier'
  if (nowMs < from.getTime() || nowMs >= to.getTime())
    return `it is valid only from ${from.toISOString()} to ${to.toISOString()}`
  return encodingProblem(root)
}

/** Ensures that the active root has a working intermediate. Returns the same object if no renewal is due. */
export async function ensureVaultIntermediate(vault: Vault, authority: Authority): Promise<Authority> {
  const [root, trustDomain] = [activeRootOf(authority), trustDomainOf(authority)]
  if (!root) return authority
  if ((await vault.canSign(authority)) && !needsIntermediate(authority, root.id, vault.wallNowMs()))
    return authority
  const primary = {
    roots: { roots: authority.roots, activeRootId: root.id, trustDomain },
    sign: (key: ProvenKey) => vault.signIntermediate(new X509Certificate(root.rootCert), trustDomain, key),
  }
  try {
    return await withIntermediate(authority, primary, vault.wallNowMs, vault)
  } catch (error) {
    throw failure('api.failed', { reason: `cannot get an intermediate: ${(error as Error).message}` })
  }
}
