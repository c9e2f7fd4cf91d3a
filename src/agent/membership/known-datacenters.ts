/** The datacenters that a server knew before it restarted. Gossip only reveals those that are reachable. */
import { readFileSync } from 'node:fs'
import type { Clock } from '../../base/clock.ts'
import { replaceFile } from '../../base/files/replace-file.ts'
import type { Logger } from '../../base/logger.ts'

interface Parts {
  /** Undefined without a data directory. */
  readonly file?: string | undefined
  readonly clock: Pick<Clock, 'nowMs'>
  readonly log: Logger
}

/** As long as gossip keeps a failed member by default. */
const retentionMs = 72 * 3_600_000

export class KnownDatacenters {
  readonly #parts: Parts
  /** The datacenters in the file that gossip has not reported since startup. */
  readonly #missing: Set<string>
  readonly #untilMs: number
  #text: string
  #saving: Promise<void> = Promise.resolve()

  constructor(parts: Parts) {
    this.#parts = parts
    this.#text = read(parts.file)
    this.#missing = new Set(this.#text.split('\n').filter(Boolean))
    this.#untilMs = parts.clock.nowMs() + retentionMs
  }

  /** Whether the datacenter existed before and may just be unreachable. */
  isMissing(name: string): boolean {
    return this.#missing.has(name) && this.#parts.clock.nowMs() < this.#untilMs
  }

  /** `seen` also has the datacenters whose servers have all left. */
  update(present: readonly string[], seen: readonly string[]): void {
    const { file, log } = this.#parts
    for (const name of seen) this.#missing.delete(name)
    const names = [...present, ...[...this.#missing].filter((name) => this.isMissing(name))]
    const text = names.toSorted().join('\n')
    if (file === undefined || text === this.#text) return
    this.#text = text
    this.#saving = this.#saving
      .then(() => replaceFile(file, text))
      .catch((error: unknown) =>
        log.warn('could not save the names of the other datacenters', { file, error }),
      )
  }
}

/** The file only improves an error message, so a server can start without it. */
function read(file: string | undefined): string {
  try {
    return file === undefined ? '' : readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}
