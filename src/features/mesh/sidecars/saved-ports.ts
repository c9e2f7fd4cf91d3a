/**
 * The ports of exposed checks, on disk. Envoy keeps its listeners while the agent restarts. If two checks then
 * swapped ports, each would test the other's service, and a failed instance would enter discovery.
 */
import { join } from 'node:path'
import { RecordFolder } from '../../../agent/local/files/record-folder.ts'
import { fileWrites } from '../../../base/files/write-queue.ts'
import type { Logger } from '../../../base/logger.ts'
import { membersOf, text } from '../../../records/decode.ts'

/** Keyed by check ID. */
export type CheckPorts = ReadonlyMap<string, number>

export class SavedPorts {
  readonly #folder: RecordFolder | undefined
  readonly #log: Logger
  readonly #byProxy = new Map<string, CheckPorts>()

  constructor(dataDir: string | undefined, log: Logger) {
    this.#folder = dataDir === undefined ? undefined : new RecordFolder(join(dataDir, 'exposed-ports'), log)
    this.#log = log
  }

  /** Deletes the files of proxies that are gone. */
  async load(exists: (proxyId: string) => boolean): Promise<void> {
    const records = await this.#folder?.load(membersOf).catch((error: unknown) => {
      this.#log.warn('cannot read the saved ports of exposed checks, so they may change', { error })
      return []
    })
    for (const { ID, Ports } of records ?? []) {
      const ports = Object.entries(membersOf(Ports)).filter((each): each is [string, number] =>
        Number.isInteger(each[1]),
      )
      this.#byProxy.set(text(ID), new Map(ports))
      if (!exists(text(ID))) this.set(text(ID), new Map())
    }
  }

  of(proxyId: string): CheckPorts {
    return this.#byProxy.get(proxyId) ?? new Map()
  }

  /** Includes the proxies that still wait for their defaults after a restart. */
  ofAllBut(proxyId: string): CheckPorts {
    return new Map([...this.#byProxy].flatMap(([id, ports]) => (id === proxyId ? [] : [...ports])))
  }

  set(proxyId: string, ports: CheckPorts): void {
    if (ports.size > 0) this.#byProxy.set(proxyId, ports)
    else if (!this.#byProxy.delete(proxyId)) return
    this.#folder
      ?.save(proxyId, () => (ports.size > 0 ? { ID: proxyId, Ports: Object.fromEntries(ports) } : undefined))
      .catch((error: unknown) =>
        this.#log.warn('could not save the ports of exposed checks, so a restart may change them', {
          proxy: proxyId,
          error,
        }),
      )
  }

  /** Resolves when no write is pending, or when the disk stalls. */
  async idle(): Promise<void> {
    await fileWrites.unlessStalled(async () => this.#folder?.idle()).catch(() => {})
  }
}
