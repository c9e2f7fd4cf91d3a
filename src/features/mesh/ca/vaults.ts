/** The leader's connections to Vault: one for the stored configuration, and others for those that are being tried. */
import { BoundedMap } from '../../../base/bounded-map.ts'
import type { Clock } from '../../../base/clock.ts'
import { Listeners } from '../../../base/listeners.ts'
import { exactText } from '../../../formats/exact-json.ts'
import type { Config } from './configuration.ts'
import type { Vault } from './vault/vault.ts'

export interface VaultParts {
  readonly clock: Clock
  readonly wallNowMs: () => number
  /** From `connect.ca_credential_dirs`. */
  readonly credentialDirs: readonly string[]
  /** From `connect.ca_config`. The files that it names may be read too. */
  readonly initialConfig: unknown
}

export class Vaults {
  /** Notified when Vault fails to sign a leaf certificate. */
  readonly failures: Listeners = new Listeners()
  readonly #parts: VaultParts
  readonly #known = new BoundedMap<string, Vault>({ countMax: 4 })

  constructor(parts: VaultParts) {
    this.#parts = parts
  }

  /** Rejects if the configuration is invalid. Does not contact Vault yet. */
  async of(config: Config): Promise<Vault> {
    const loaded = await import('./vault/vault.ts')
    const key = exactText(config)
    const vault = this.#known.get(key) ?? new loaded.Vault(config, this.#parts, this.failures)
    this.#known.set(key, vault)
    return vault
  }

  /** Discards the connections and their tokens. */
  clear(): void {
    this.#known.clear()
  }
}
