/** The leader's connections to Vault: one for the stored configuration, and others for those that are being tried. */
import { BoundedMap } from '../../../base/bounded-map.ts'
import { Listeners } from '../../../base/listeners.ts'
import { exactText } from '../../../formats/exact-json.ts'
import type { Config } from './configuration.ts'
import type { VaultParts } from './vault/parts.ts'
import type { Vault } from './vault/vault.ts'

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
