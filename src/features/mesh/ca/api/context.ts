/** The context that the CA's handlers share. */
import type { TokenBucket } from '../../../../agent/token-bucket.ts'
import type { RegistryContext } from '../../../../api/reading/registry-context.ts'
import { failure } from '../../../../base/failure.ts'
import type { Meter } from '../../../../base/metrics.ts'
import { meshDisabled } from '../../settings.ts'
import { rootTable, type Authority } from '../tables.ts'
import type { Vaults } from '../vaults.ts'

export interface CaSettings {
  readonly isEnabled: boolean
  readonly primaryDatacenter: string
  /** The DNS domain under which servers are named. */
  readonly domain: string
  /** Why the leader cannot create or renew the CA; undefined if it can, and on other servers. */
  readonly problem: () => string | undefined
  /** See `Keeper.ableToSign`. */
  readonly ableToSign: (before: Authority | undefined, next: Authority) => Promise<Authority>
  readonly vaults: Vaults
  /** The running agents that advertise a format level too low for Vault, which the `format_level` setting can cause. */
  readonly agentsWithoutProof: () => readonly string[]
}

export interface CaContext extends RegistryContext {
  readonly ca: CaSettings
  readonly signing: { readonly bucket: TokenBucket; readonly signed: Meter; readonly limited: Meter }
}

export function requireMesh({ ca }: CaContext): void {
  if (!ca.isEnabled) throw failure('api.failed', { reason: meshDisabled })
}

export function noAuthority({ ca, registry }: CaContext): Error {
  const { formatLevel } = registry.state
  const why =
    formatLevel < rootTable.level
      ? `it needs format level ${rootTable.level} on all servers, but the cluster has level ${formatLevel}; upgrade them`
      : (ca.problem() ?? "try again, and check the leader's log if this persists")
  return failure('api.failed', { reason: `CA has not finished initializing: ${why}` })
}
