/** The context that the CA's handlers share. */
import type { TokenBucket } from '../../../../base/token-bucket.ts'
import type { RegistryContext } from '../../../../api/reading/registry-context.ts'
import { failure } from '../../../../base/failure.ts'
import type { Meter } from '../../../../domain/metrics.ts'
import { meshDisabled } from '../../settings.ts'
import type { Authority } from '../tables.ts'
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
}

export interface CaContext extends RegistryContext {
  readonly ca: CaSettings
  readonly signing: { readonly bucket: TokenBucket; readonly signed: Meter; readonly limited: Meter }
}

export function requireMesh({ ca }: CaContext): void {
  if (!ca.isEnabled) throw failure('api.failed', { reason: meshDisabled })
}

export function noAuthority({ ca }: CaContext): Error {
  const why = ca.problem() ?? "try again, and check the leader's log if this persists"
  return failure('api.failed', { reason: `CA has not finished initializing: ${why}` })
}
