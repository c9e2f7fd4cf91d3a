/**
 * The ports of exposed checks, on disk. Envoy keeps its listeners while the agent restarts. If two checks then
 * swapped ports, each would test the other's service, and a failed instance would enter discovery.
 */
import { join } from 'node:path'
import { RecordFolder } from '../../../agent/local/files/record-folder.ts'
import type { LocalServices } from '../../../agent/local/local-services.ts'
import { fileWrites } from '../../../system/files/write-queue.ts'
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

  /**
   * Forgets proxies that are gone, and checks that their service no longer has. A check may have moved to
   * another service while the agent was down, and its former proxy would keep the new one from exposing it.
   */
  async load(local: Pick<LocalServices, 'services' | 'heldChecksOf'>): Promise<void> {
    const records = await this.#folder?.load(membersOf).catch((error: unknown) => {
      this.#log.warn('cannot read the saved ports of exposed checks, so they may change', { error })
      return []
    })
    for (const { ID, Ports } of records ?? []) {
      const ports = Object.entries(membersOf(Ports)).filter((each): each is [string, number] =>
        Number.isInteger(each[1]),
      )
      this.#byProxy.set(text(ID), new Map(ports))
      const destination = local.services().get(text(ID))?.proxy?.destinationServiceId
      const checks = destination ? local.heldChecksOf(destination) : []
      this.set(text(ID), new Map(ports.filter(([id]) => checks.some(({ data }) => data.id === id))))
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
