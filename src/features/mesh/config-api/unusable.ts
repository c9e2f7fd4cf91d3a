/** Finds stored entries that a write would reject. They come from earlier releases, from Consul, or from a restore. */
import { unlimited } from '../../../base/budget.ts'
import type { Condition } from '../../../domain/condition.ts'
import { runSteps, type Steps } from '../../../base/steps.ts'
import type { StateReader } from '../../../state/reader.ts'
import { entryLabel, type ConfigEntry } from '../entries/entry.ts'
import { entryTable } from '../entries/table.ts'
import { findContentProblem, findInvalid } from '../entries/validation/validate.ts'

const shownMax = 3

export class UnusableEntries {
  readonly #state: StateReader
  /** Empty for a valid entry. */
  readonly #problems = new WeakMap<ConfigEntry, string>()
  #found: readonly string[] = []
  #checked = ''
  #isChecking = false

  constructor(state: StateReader) {
    this.#state = state
  }

  /** A long check runs in the background, and a later call returns its result. */
  conditions(): readonly Condition[] {
    if (!this.#isChecking) this.#checkIfChanged()
    const { length } = this.#found
    if (length === 0) return []
    const more = length > shownMax ? ` | and ${length - shownMax} more` : ''
    const message = `proxies cannot use these config entries as they are; correct or delete them: ${this.#found.slice(0, shownMax).join(' | ')}${more}`
    return [{ code: 'unusable-config-entries', message }]
  }

  #checkIfChanged(): void {
    const { index, value: entries } = this.#state.table(entryTable).all().run()
    const version = `${index} ${this.#state.indexOffset}`
    if (version === this.#checked) return
    this.#checked = version
    void runSteps(this.#check(entries), entries.length)
  }

  *#check(entries: readonly ConfigEntry[]): Steps<void> {
    this.#isChecking = true
    const found: string[] = []
    for (const entry of entries) {
      const problem = this.#problems.get(entry) ?? (yield* problemOf(entry))
      if (problem === '' && !this.#problems.has(entry)) void this.#checkContents(entry)
      this.#problems.set(entry, problem)
      if (problem !== '') found.push(`${entryLabel(entry).slice(0, 100)}: ${problem}`)
      yield
    }
    this.#found = found
    this.#isChecking = false
  }

  /** The next check reports what this finds. */
  async #checkContents(entry: ConfigEntry): Promise<void> {
    const problem = await findContentProblem(entry)
    if (problem === undefined) return
    this.#problems.set(entry, problem)
    this.#checked = ''
  }
}

function* problemOf(entry: ConfigEntry): Steps<string> {
  try {
    return (yield* findInvalid(entry, unlimited)) ?? ''
  } catch (error) {
    // One of the entry's expressions is too costly to compile.
    return (error as Error).message
  }
}
