/** Keeps a client agent's choice of a cluster in its data directory. */
import { readFileSync } from 'node:fs'
import { replaceFile } from '../../../base/files/replace-file.ts'
import { fileWrites } from '../../../base/files/write-queue.ts'
import type { Logger } from '../../../base/logger.ts'
import type { SavedChoice } from './choice.ts'

export class ChoiceFile {
  /** Undefined if the file is missing or damaged. The join addresses then decide. */
  readonly loaded: SavedChoice | undefined
  readonly #path: string
  readonly #log: Logger
  #text: string | undefined
  #saving: Promise<void> = Promise.resolve()

  constructor(path: string, log: Logger) {
    this.#path = path
    this.#log = log
    this.loaded = read(path)
    this.#text = JSON.stringify(this.loaded)
  }

  save(choice: SavedChoice): void {
    const text = JSON.stringify(choice)
    if (text === this.#text) return
    this.#text = text
    this.#saving = this.#saving
      .then(() => fileWrites.run(this.#path, () => replaceFile(this.#path, text)))
      .catch((error: unknown) => {
        this.#text = undefined
        this.#log.warn('could not save which cluster this agent uses', {
          file: this.#path,
          error: String(error),
        })
      })
  }
}

function read(path: string): SavedChoice | undefined {
  try {
    const { cluster, joining, excluded } = JSON.parse(readFileSync(path, 'utf8')) as SavedChoice
    const isValid =
      Array.isArray(excluded) && [cluster, joining, ...excluded].every((each) => typeof each === 'string')
    return isValid ? { cluster, joining, excluded } : undefined
  } catch {
    return undefined
  }
}
