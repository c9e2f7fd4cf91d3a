import type { Clock } from '../../../../base/clock.ts'

export interface VaultParts {
  readonly clock: Clock
  readonly wallNowMs: () => number
  /** From `connect.ca_credential_dirs`. */
  readonly credentialDirs: readonly string[]
  /** From `connect.ca_config`. The files that it names may be read too. */
  readonly initialConfig: unknown
}
