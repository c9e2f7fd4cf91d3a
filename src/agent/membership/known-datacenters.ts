/**
 * The datacenters that a server knew before it restarted, or that other servers know. A server that joins gets only the reachable
 * ones as members.
 */
import { readFileSync } from 'node:fs'
import type { Clock } from '../../base/clock.ts'
import { replaceFile } from '../../base/files/replace-file.ts'
import type { Logger } from '../../base/logger.ts'
import type { GossipPool } from '../../gossip/index.ts'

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
  /** The datacenters of which gossip has not reported a member since startup. */
  readonly #missing: Set<string>
  readonly #seen = new Set<string>()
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

  missing(): string[] {
    return [...this.#missing].filter((name) => this.isMissing(name))
  }

  /** Other servers may not have heard yet of a removal that we have seen. */
  hear(rumors: ReturnType<GossipPool['rumors']>): void {
    for (const [name, servers] of Map.groupBy(rumors, ([server]) => /\.([\w-]+)$/.exec(server)?.[1])) {
      if (name === undefined || this.#seen.has(name)) continue
      if (servers.every(([, status]) => status === 'left')) this.#missing.delete(name)
      else this.#missing.add(name)
    }
  }

  /** `seen` also has the datacenters whose servers have all left. */
  update(present: readonly string[], seen: readonly string[]): void {
    const { file, log } = this.#parts
    for (const name of seen) {
      this.#missing.delete(name)
      this.#seen.add(name)
    }
    const names = [...present, ...this.missing()]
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
