import type { Clock } from '../../../base/clock.ts'
import { failure } from '../../../base/failure.ts'
import { writeRetryMs } from '../../../system/files/write-queue.ts'
import type { Kind } from '../registration-tokens.ts'
import type { RegistrationFiles } from './registration-files.ts'

/** The files of a service ID: its expired instance, its registration, and the tags and port of its definition. */
const folders = { service: ['expired', 'services', 'tags', 'sidecarPorts'], check: ['checks'] } as const
export type Folder = (typeof folders)[Kind][number]

interface SaverParts {
  readonly clock: Clock
  /** Undefined if nothing is saved. */
  readonly files: Pick<RegistrationFiles, Folder | 'removals'> | undefined
  /** The current content of a file; undefined if there must be none. */
  readonly compose: (folder: Folder, id: string) => unknown
}

/** The IDs of records that were added, changed or removed. */
export interface Changed {
  readonly services?: readonly string[]
  readonly checks?: readonly string[]
  /** The IDs of the removed checks. */
  readonly dropped?: readonly string[]
}

/** Writes changed registrations in a safe order, and catches up automatically after the disk was full or stalled. */
export class RegistrationSaver {
  readonly #parts: SaverParts
  /** Only records that are in memory or on disk, so these cannot grow with the length of an outage. */
  readonly #unsaved = { service: new Set<string>(), check: new Set<string>() }
  readonly #inProgress = new Set<Promise<void>>()
  #cancelRetry: (() => void) | undefined
  #isStopped = false

  constructor(parts: SaverParts) {
    this.#parts = parts
  }

  /** Rejects with `api.failed` if the change is not on disk. It is then written as soon as possible. */
  save(changed: Changed): Promise<void> {
    const saving = this.#saveInOrder(changed).finally(() => this.#inProgress.delete(saving))
    this.#inProgress.add(saving)
    return saving
  }

  async #saveInOrder({ services = [], checks = [], dropped = [] }: Changed): Promise<void> {
    try {
      // Checks are saved before their service and removed after it: a service restored without them would count as healthy.
      await this.#saveAll('check', checks)
      await this.#saveAll('service', services)
      await this.#saveAll('check', dropped)
    } catch (error) {
      this.#remember('service', services)
      this.#remember('check', [...checks, ...dropped])
      if (!this.#isStopped)
        this.#cancelRetry ??= this.#parts.clock.after(writeRetryMs, () => void this.#retry())
      throw error
    }
  }

  /** For a change that nobody waits for. A failed write is retried. */
  saveLater(kind: Kind, id: string): void {
    this.save({ [`${kind}s`]: [id] }).catch(() => {})
  }

  /** Finishes the saves in progress, and makes a last attempt at what is unsaved. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#cancelRetry?.()
    await Promise.allSettled(this.#inProgress)
    await this.#retry()
  }

  async #retry(): Promise<void> {
    this.#cancelRetry = undefined
    const { service, check } = this.#unsaved
    const isLive = (id: string): boolean => this.#parts.compose('checks', id) !== undefined
    const { checks = [], dropped = [] } = Object.groupBy(check, (id) => (isLive(id) ? 'checks' : 'dropped'))
    const services = [...service]
    service.clear()
    check.clear()
    // A failure was reported to the first caller, and stays visible as an agent condition.
    await this.save({ services, checks, dropped }).catch(() => {})
  }

  #remember(kind: Kind, ids: readonly string[]): void {
    const { files, compose } = this.#parts
    for (const id of ids) {
      if (folders[kind].some((each) => compose(each, id) !== undefined || files?.[each].mayHold(id)))
        this.#unsaved[kind].add(id)
      else this.#unsaved[kind].delete(id)
    }
  }

  async #saveAll(kind: Kind, ids: readonly string[]): Promise<void> {
    const { files, compose } = this.#parts
    const save = async (id: string): Promise<void> => {
      // A removal is saved before its registration is deleted, or a crash could leave the entry in the catalog.
      const removal = files?.removals.writeOf({ kind, id })
      if (removal) await removal
      try {
        // A record that moves between folders is written before it is deleted.
        const { written = [], deleted = [] } = Object.groupBy(folders[kind], (each) =>
          compose(each, id) === undefined ? 'deleted' : 'written',
        )
        for (const each of [...written, ...deleted]) await files?.[each].save(id, () => compose(each, id))
      } catch (error) {
        const reason = `${kind} "${id}" could not be saved and would be lost on restart: ${(error as Error).message}`
        throw failure('api.failed', { reason })
      }
    }
    await Promise.all(ids.map(save))
  }
}
