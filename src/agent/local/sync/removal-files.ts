import type { Logger } from '../../../base/logger.ts'
import { endingCauses, isExitCode } from '../../../domain/ending.ts'
import { membersOf, text } from '../../../records/decode.ts'
import type { RecordFolder } from '../files/record-folder.ts'
import { keyOf } from './core/removals.ts'
import type { Removal } from './core/types.ts'

/** Persists removals across restarts. Release 0.5.0 saved only those of services that have a cause. */
export class RemovalFiles {
  readonly #log: Logger
  readonly #folder: RecordFolder
  readonly #writes = new Map<string, Promise<void>>()
  readonly #loaded: Removal[] = []

  constructor(log: Logger, folder: RecordFolder) {
    this.#log = log
    this.#folder = folder
  }

  async load(): Promise<void> {
    for (const { removal, isConfirmed } of await this.#folder.load(readRemoval)) {
      // A file of 0.6.0 for a removal that needs no more sending.
      if (isConfirmed) this.save(keyOf(removal), undefined)
      else this.#loaded.push(removal)
    }
  }

  takeLoaded(): readonly Removal[] {
    return this.#loaded.splice(0)
  }

  /** Undefined deletes the file. */
  save(key: string, removal: Removal | undefined): void {
    const write = this.#folder
      .save(key, () => removal && removalRecord(removal))
      .catch((error: unknown) => {
        this.#log.warn('could not save a removal that the catalog has yet to confirm', { id: key, error })
      })
      // A later write for the same key may have taken this one's place.
      .finally(() => this.#writes.get(key) === write && this.#writes.delete(key))
    this.#writes.set(key, write)
  }

  /** The write in progress, if any. It never rejects. */
  writeOf(entry: Pick<Removal, 'kind' | 'id'>): Promise<void> | undefined {
    return this.#writes.get(keyOf(entry))
  }
}

function removalRecord(removal: Removal): unknown {
  return { id: removal.id, ...(removal.kind === 'service' ? removal.ending : { checkOf: removal.serviceId }) }
}

/** Release 0.6.0 also saved removals that the catalog had confirmed, with an index. */
function readRemoval(
  json: unknown,
): { readonly removal: Removal; readonly isConfirmed: boolean } | undefined {
  const { id, goneAtIndex, createIndexMax, checkOf, cause: given, output, exitCode } = membersOf(json)
  if (typeof id !== 'string') return undefined
  const isConfirmed = (goneAtIndex ?? createIndexMax) !== undefined
  // Only the removal of a check has `checkOf`: the ID of its service, or empty for a node check.
  if (typeof checkOf === 'string') return { removal: { id, kind: 'check', serviceId: checkOf }, isConfirmed }
  const cause = endingCauses.find((each) => each === given)
  const ending = cause && { cause, output: text(output), ...(isExitCode(exitCode) && { exitCode }) }
  return { removal: { id, kind: 'service', ending }, isConfirmed }
}
