/** Detects CA problems long before a service would be left without a certificate. */
import { X509Certificate } from 'node:crypto'
import type { Condition } from '../../../domain/condition.ts'
import { activeRootOf, crossCertsOf, issuerOf, signerOf } from './authority.ts'
import type { CertificateFiles } from './certificate-files.ts'
import { builtInProvider, settingsIn } from './configuration.ts'
import type { CaManager } from './ca-manager.ts'
import { vaultRootName } from './records.ts'
import type { Authority } from './tables.ts'
import {
  appendedTo,
  endText,
  isIntermediateOverdue,
  isRootExpiring,
  validityOf,
  type Supplied,
} from './validity.ts'
import { vaultProvider, vaultSettingsIn } from './vault-configuration.ts'

const whileVaultFails =
  '. Calls keep working until leaf certificates expire, but without Vault none can be signed or renewed'

export function lacksKey({ configuration: { provider, usesVault } }: Authority): string {
  if (usesVault)
    return 'no leaf certificate can be signed until the leader has an intermediate in Vault; run proconsul info there'
  if (provider === vaultProvider)
    return (
      'no leaf certificate can be signed or renewed, because the provider "vault" was stored below format level 5, where it had no effect; ' +
      'to enable it, pass the output of proconsul connect ca get-config to set-config'
    )
  const why =
    provider === builtInProvider
      ? 'it is missing'
      : `it is in the provider ${JSON.stringify(provider)}, which is not supported`
  return (
    `no leaf certificate can be signed or renewed without the active root's key, and ${why}; ` +
    'run proconsul connect ca set-config -force-without-cross-signing with the provider "consul"'
  )
}

/** For a primary datacenter. The leader does not create a root by itself, because the old primary may return, and calls may fail. */
export function promotionConditions(authority: Authority | undefined, nowMs: number): Condition[] {
  const signer = signerOf(authority)
  if (!signer || signer.isRoot) return []
  const end = endText(validityOf(signer.certificate).notAfterMs, nowMs)
  const message =
    `the key of the mesh's root stayed in the former primary datacenter, so no intermediate certificate can be renewed, and this datacenter's ${end}; ` +
    'create a new root with proconsul connect ca set-config -force-without-cross-signing'
  return [{ code: 'mesh-authority', message }]
}

/** The leader does not replace such a root automatically, because its own clock may be the wrong one. */
function notValidYet(root: Authority['roots'][number], nowMs: number): Condition[] {
  const crossStarts = crossCertsOf(root, nowMs).map((pem) => new X509Certificate(pem).validFromDate.getTime())
  const startMs = Math.max(root.notBeforeMs, ...crossStarts)
  if (startMs <= nowMs) return []
  const message =
    `the mesh's root certificate is not valid until ${new Date(startMs).toISOString()}, so proxies refuse all calls; if the ` +
    'clock on this server is correct, rotate it in the primary datacenter: give proconsul connect ca set-config another key or key type'
  return [{ code: 'mesh-root-not-valid', message }]
}

export function conditionsOf(
  authority: Authority | undefined,
  keeper: Pick<CaManager, 'problem' | 'rootProblem' | 'vaultConditions'>,
  nowMs: number,
): Condition[] {
  const { problem, rootProblem } = keeper
  const [root, signer] = [activeRootOf(authority), issuerOf(authority)]
  const found = keeper.vaultConditions()
  if (problem !== undefined) {
    const effect = signer ? 'the mesh CA is not being kept up to date' : 'services get no certificates'
    const more = signer && authority?.configuration.usesVault ? whileVaultFails : ''
    found.push({ code: 'mesh-authority', message: `${effect}: ${problem}${more}` })
  } else if (authority && root && !signer)
    found.push({ code: 'mesh-authority', message: lacksKey(authority) })
  if (!authority || !root) return found
  if (rootProblem !== undefined) {
    const message = `some proxies cannot use the mesh's root certificate: ${rootProblem}. Rotate it with proconsul connect ca set-config`
    found.push({ code: 'mesh-root-unusable', message })
  }
  found.push(...notValidYet(root, nowMs))
  if (isRootExpiring(root, nowMs, settingsIn(authority.configuration.config).LeafCertTTL)) {
    const change = root.name === vaultRootName ? 'RootPKIPath' : 'key or key type'
    const remedy = `rotate it in the primary datacenter: give proconsul connect ca set-config another ${change}`
    found.push({
      code: 'mesh-root-expiring',
      message: `the mesh's root certificate ${endText(root.notAfterMs, nowMs)}; ${remedy}`,
    })
  }
  if (!signer || signer.isRoot) return found
  const intermediate = validityOf(signer.certificate)
  if (isIntermediateOverdue(intermediate, root, nowMs)) {
    const remedy = authority.configuration.usesVault
      ? 'the mesh-authority condition on the leader gives the reason'
      : 'check that the leader reaches the primary datacenter, and that its replication token has operator = "write"'
    found.push({
      code: 'mesh-intermediate-expiring',
      message: `the mesh's intermediate certificate was not renewed and ${endText(intermediate.notAfterMs, nowMs)}; ${remedy}`,
    })
  }
  return found
}

/** The other certificates that the CA depends on. */
export function suppliedTo(authority: Authority | undefined, files: CertificateFiles): Supplied[] {
  const root = activeRootOf(authority)
  const appended = root ? appendedTo(root) : []
  if (!authority?.configuration.usesVault) return appended
  const { CertFile, CAFile } = vaultSettingsIn(authority.configuration.config)
  const remedy = 'renew the file on every server'
  const forVault = [
    { path: CertFile, subject: 'the client certificate for Vault', remedy },
    { path: CAFile, subject: 'the CA certificate that verifies Vault', remedy, isBundle: true },
  ]
  return [...appended, ...files.datesOf(forVault.filter(({ path }) => path !== ''))]
}
