/**
 * Maintenance ends with its service, and a container's services are deregistered while it restarts. An operator who had
 * drained it would find it serving again. So the reason is kept for the same container. Its replacement starts without
 * maintenance, which deployment scripts rely on.
 */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import pLimit from 'p-limit'
import { BoundedMap } from '../../base/bounded-map.ts'
import { replaceFile } from '../../system/files/replace-file.ts'
import type { Logger } from '../../base/logger.ts'
import { maintenanceCheckId } from '../../domain/check-ids.ts'
import { shutdownReason } from '../../domain/maintenance.ts'
import type { LocalAgent } from '../../ports/local-services.ts'
import { membersOf, text } from '../../records/decode.ts'
import { ownerOf } from '../../state/container-marks.ts'
import type { ServiceData } from '../../state/records.ts'

interface Parts {
  readonly local: Pick<LocalAgent, 'checks' | 'setMaintenance'>
  /** Undefined if the agent saves nothing. */
  readonly dataDir: string | undefined
  readonly log: Logger
}

/** Most of the kept containers have been replaced, and never return. The oldest are dropped. */
const keptMax = 1_024

const keyOf = (service: ServiceData): string => `${ownerOf(service)} ${service.id}`

export class KeptMaintenance {
  readonly #parts: Parts
  readonly #file: string | undefined
  readonly #reasons = new BoundedMap<string, string>({ countMax: keptMax })
  readonly #saves = pLimit(1)
  #isSaveWaiting = false

  constructor(parts: Parts) {
    this.#parts = parts
    const { dataDir, log } = parts
    const file = dataDir ? join(dataDir, 'docker-maintenance.json') : undefined
    this.#file = file
    if (file === undefined || !existsSync(file)) return
    try {
      const saved = membersOf(JSON.parse(readFileSync(file, 'utf8')))
      for (const [key, reason] of Object.entries(saved)) this.#reasons.set(key, text(reason))
    } catch (error) {
      log.warn('could not read the maintenance of stopped containers; enable it again when they run', {
        file,
        error,
      })
    }
  }

  /** Call it before the service is deregistered. The SDK's drain belongs to the process that has ended. */
  keep(service: ServiceData): void {
    const reason = this.#parts.local.checks().get(maintenanceCheckId(service.id))?.notes
    if (reason === undefined || reason === shutdownReason) return
    this.#reasons.set(keyOf(service), reason)
    this.#save()
  }

  /** Call it in the same turn as the registration, so that the catalog gets both in one write. */
  async restore(service: ServiceData): Promise<void> {
    const reason = this.#reasons.get(keyOf(service))
    if (reason === undefined) return
    this.#reasons.delete(keyOf(service))
    await this.#parts.local.setMaintenance(service.id, reason).finally(() => this.#save())
  }

  #save(): void {
    const [file, { log }] = [this.#file, this.#parts]
    if (file === undefined || this.#isSaveWaiting) return
    this.#isSaveWaiting = true
    const write = (): Promise<void> => {
      this.#isSaveWaiting = false
      return replaceFile(file, JSON.stringify(Object.fromEntries(this.#reasons)))
    }
    this.#saves(write).catch((error: unknown) =>
      log.error('could not save the maintenance of stopped containers', { file, error }),
    )
  }
}
