/** The last defaults of each proxy, for a restart without servers. */
import { join } from 'node:path'
import { RecordFolder } from '../../../agent/local/files/record-folder.ts'
import { fileWrites } from '../../../system/files/write-queue.ts'
import type { Logger } from '../../../base/logger.ts'
import { membersOf, text } from '../../../records/decode.ts'
import { resolvedDefaults, type ResolvedDefaults } from '../chain/defaults.ts'

interface Saved {
  /** The query's path. It names the service and its upstreams, so the defaults cannot be used for any other query. */
  readonly path: string
  readonly defaults: ResolvedDefaults
}

export class SavedDefaults {
  readonly #folder: RecordFolder | undefined
  readonly #log: Logger
  /** Keyed by proxy ID. */
  readonly #saved = new Map<string, Saved>()

  constructor(dataDir: string | undefined, log: Logger) {
    this.#folder = dataDir === undefined ? undefined : new RecordFolder(join(dataDir, 'proxy-defaults'), log)
    this.#log = log
  }

  /** Deletes the files of proxies that are gone. */
  async load(exists: (id: string) => boolean): Promise<void> {
    const records = await this.#folder?.load(membersOf).catch((error: unknown) => {
      this.#log.warn('cannot read the saved proxy defaults, so proxies wait for a server', { error })
      return []
    })
    for (const { ID, Path, Defaults } of records ?? []) {
      this.#saved.set(text(ID), { path: text(Path), defaults: resolvedDefaults.fromJson(Defaults) })
      if (!exists(text(ID))) this.set(text(ID), undefined)
    }
  }

  get(id: string, path: string): ResolvedDefaults | undefined {
    const saved = this.#saved.get(id)
    return saved?.path === path ? saved.defaults : undefined
  }

  set(id: string, saved: Saved | undefined): void {
    if (saved) this.#saved.set(id, saved)
    else if (!this.#saved.delete(id)) return
    this.#folder
      ?.save(id, () => this.#recordOf(id))
      .catch((error: unknown) => this.#log.warn("could not save a proxy's defaults", { proxy: id, error }))
  }

  #recordOf(id: string): object | undefined {
    const saved = this.#saved.get(id)
    return saved && { ID: id, Path: saved.path, Defaults: resolvedDefaults.toJson(saved.defaults) }
  }

  /** Resolves when no write is pending, or when the disk stalls. */
  async idle(): Promise<void> {
    await fileWrites.unlessStalled(async () => this.#folder?.idle()).catch(() => {})
  }
}
