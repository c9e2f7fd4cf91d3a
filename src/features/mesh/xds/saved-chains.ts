/** The chains that proxies keep while a newer one is held back, saved so that a restart does not apply the newer one. */
import { hash } from 'node:crypto'
import { join } from 'node:path'
import { RecordFolder } from '../../../agent/local/files/record-folder.ts'
import type { Logger } from '../../../base/logger.ts'
import { membersOf, text } from '../../../records/decode.ts'
import { chain as chainRecord, type Chain } from '../chain/chain.ts'
import { memoized } from '../envoy/memo.ts'
import type { KeptChains } from '../watch/upstream.ts'

interface Saved {
  /** The hash of the held-back chain. A proxy may return much later, when `kept` is no substitute for any other. */
  readonly insteadOf: string
  readonly kept: Chain
}

/** A proxy that never returns leaves its records behind. */
export const savedChainsMax = 1_024

const hashOf = (value: unknown): string => hash('sha256', JSON.stringify(value))
const contentHash = memoized((chain: Chain) => hashOf(chainRecord.toJson(chain)))

export class SavedChains {
  readonly #folder: RecordFolder | undefined
  readonly #log: Logger
  /** One for each owner and upstream. */
  readonly #saved = new Map<string, Saved>()
  /** The loaded records that no watch has asked for. Only these are evicted, because a watch would save its own again. */
  #unclaimed = new Set<string>()

  constructor(dataDir: string | undefined, log: Logger) {
    this.#folder = dataDir === undefined ? undefined : new RecordFolder(join(dataDir, 'proxy-chains'), log)
    this.#log = log
  }

  async load(): Promise<void> {
    try {
      for (const { ID, InsteadOf, Chain: kept } of (await this.#folder?.load(membersOf)) ?? [])
        this.#saved.set(text(ID), { insteadOf: text(InsteadOf), kept: chainRecord.fromJson(kept) })
    } catch (error) {
      this.#log.warn('cannot read the saved discovery chains, so held-back routes take effect', { error })
    }
    this.#unclaimed = new Set(this.#saved.keys())
  }

  /** `owner` may contain a token, and is only saved as a hash. */
  of(owner: string): KeptChains {
    const idOf = (wanted: Chain): string =>
      hashOf([owner, wanted.serviceName, wanted.datacenter, wanted.customizationHash])
    const get = (wanted: Chain): Chain | undefined => {
      if (this.#saved.size === 0) return undefined
      const id = idOf(wanted)
      this.#unclaimed.delete(id)
      const saved = this.#saved.get(id)
      return saved && saved.insteadOf === contentHash(wanted) ? saved.kept : undefined
    }
    return {
      get,
      set: (wanted, kept) => {
        const [id, saved] = [idOf(wanted), get(wanted)]
        if (saved && contentHash(saved) === contentHash(kept)) return
        if (this.#makeRoom(id)) this.#save(id, { insteadOf: contentHash(wanted), kept })
      },
      delete: (wanted) => {
        if (this.#saved.size > 0) this.#save(idOf(wanted), undefined)
      },
    }
  }

  /** Resolves when no write is pending. */
  async idle(): Promise<void> {
    await this.#folder?.idle()
  }

  #makeRoom(id: string): boolean {
    if (this.#saved.has(id) || this.#saved.size < savedChainsMax) return true
    const [unclaimed] = this.#unclaimed
    if (unclaimed !== undefined) this.#save(unclaimed, undefined)
    return unclaimed !== undefined
  }

  #save(id: string, saved: Saved | undefined): void {
    this.#unclaimed.delete(id)
    if (!this.#saved.delete(id) && !saved) return
    if (saved) this.#saved.set(id, saved)
    this.#folder
      ?.save(id, () => saved && { ID: id, InsteadOf: saved.insteadOf, Chain: chainRecord.toJson(saved.kept) })
      .catch((error: unknown) => this.#log.warn("could not save a proxy's discovery chain", { error }))
  }
}
