/** What is wrong with the authority, long before a service would lack a certificate. */
import { X509Certificate } from 'node:crypto'
import type { Condition } from '../../../base/condition.ts'
import { activeRootOf, crossCertsOf, signerOf } from './authority.ts'
import { builtInProvider, settingsIn } from './configuration.ts'
import type { Keeper } from './keeper.ts'
import type { Authority } from './tables.ts'

const rootWarningMs = 90 * 24 * 3_600_000

export function lacksKey({ configuration: { provider } }: Authority): string {
  const why =
    provider === builtInProvider
      ? 'it is missing'
      : `it is in the provider ${JSON.stringify(provider)}, which is not supported`
  return (
    `no leaf can be signed or renewed without the key of the active root, and ${why}; ` +
    'run proconsul connect ca set-config -force-without-cross-signing with the provider "consul"'
  )
}

/** The leader does not replace such a root by itself, because the wrong clock may be its own. */
function notValidYet(root: Authority['roots'][number], nowMs: number): Condition[] {
  const crossStarts = crossCertsOf(root, nowMs).map((pem) => new X509Certificate(pem).validFromDate.getTime())
  const startMs = Math.max(root.notBeforeMs, ...crossStarts)
  if (startMs <= nowMs) return []
  const message =
    `the root of the service mesh is not valid until ${new Date(startMs).toISOString()}, so proxies refuse all calls; if the ` +
    'clock of this server is right, rotate it in the primary datacenter: give proconsul connect ca set-config another key or type of key'
  return [{ code: 'mesh-root-not-valid', message }]
}

export function conditionsOf(
  authority: Authority | undefined,
  { problem, rootProblem }: Pick<Keeper, 'problem' | 'rootProblem'>,
  nowMs: number,
): Condition[] {
  const [root, signer] = [activeRootOf(authority), signerOf(authority)]
  const found: Condition[] = []
  if (problem !== undefined) {
    const effect = signer
      ? 'the authority of the service mesh is not kept up to date'
      : 'services get no certificates'
    found.push({ code: 'mesh-authority', message: `${effect}: ${problem}` })
  } else if (authority && root && !signer)
    found.push({ code: 'mesh-authority', message: lacksKey(authority) })
  if (!authority || !root) return found
  if (rootProblem !== undefined) {
    const message = `some proxies cannot use the root of the service mesh: ${rootProblem}. Rotate it with proconsul connect ca set-config`
    found.push({ code: 'mesh-root-unusable', message })
  }
  found.push(...notValidYet(root, nowMs))
  const ends = (endMs: number): string =>
    `${endMs > nowMs ? 'expires' : 'expired'} at ${new Date(endMs).toISOString()}`
  const { LeafCertTTL } = settingsIn(authority.configuration.config)
  const lifetimeMs = root.notAfterMs - root.notBeforeMs
  if (root.notAfterMs - nowMs < Math.min(lifetimeMs / 3, Math.max(rootWarningMs, 2 * LeafCertTTL))) {
    const remedy =
      'rotate it in the primary datacenter: give proconsul connect ca set-config another key or type of key'
    found.push({
      code: 'mesh-root-expiring',
      message: `the root of the service mesh ${ends(root.notAfterMs)}; ${remedy}`,
    })
  }
  if (!signer || signer.isRoot) return found
  const [fromMs, toMs] = [
    signer.certificate.validFromDate.getTime(),
    signer.certificate.validToDate.getTime(),
  ]
  // It is renewed after half of its life, unless it ends with the root.
  if (toMs - nowMs < 0.4 * (toMs - fromMs) && toMs < root.notAfterMs) {
    const remedy =
      'check that the leader reaches the primary datacenter, and that its replication token has operator = "write"'
    found.push({
      code: 'mesh-intermediate-expiring',
      message: `the intermediate of the service mesh was not renewed and ${ends(toMs)}; ${remedy}`,
    })
  }
  return found
}
