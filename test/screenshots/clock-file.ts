/** Sets back the clocks of agents that have its `environment`. */
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

export class ClockFile {
  readonly environment: Readonly<Record<string, string>>
  readonly #path: string

  constructor(folder: string) {
    this.#path = join(folder, 'behind')
    this.environment = {
      PROCONSUL_NODE_OPTIONS: `--import=${new URL('earlier-clock.ts', import.meta.url).href}`,
      CLOCK_BEHIND_FILE: this.#path,
    }
  }

  /** Renames, so that no agent reads half a file. */
  set(minutesAgo: number): void {
    writeFileSync(`${this.#path}.new`, String(minutesAgo * 60_000))
    renameSync(`${this.#path}.new`, this.#path)
  }
}
