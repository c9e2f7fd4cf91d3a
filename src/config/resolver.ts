/** Turns the given values into those of the configuration, each field once and on demand. */
import type { Choices } from './choices.ts'
import type { Host } from './host.ts'
import type { HostReading } from './host-readings.ts'
import { isField, type Field, type Resolved, type Section, type Setting } from './setting.ts'
import type { Kind, ValueOf } from './values.ts'

export type FieldValue = readonly [field: Field, value: unknown]

export class Resolver {
  readonly choices: Choices
  readonly dev: boolean
  readonly host: Host
  /** Errors that prevent the agent from starting. Resolved values are only valid if there are none. */
  readonly problems: string[]
  readonly warnings: string[]
  readonly hostReadings: HostReading[] = []
  readonly #resolved: Map<Field, unknown>

  /** The fields in `fixed` have these values, whatever the choices say. */
  constructor(
    choices: Choices,
    { dev, host }: Pick<Resolver, 'dev' | 'host'>,
    fixed: readonly FieldValue[] = [],
  ) {
    this.#resolved = new Map(fixed)
    this.choices = choices
    this.dev = dev
    this.host = host
    this.problems = choices.problems
    this.warnings = choices.warnings
  }

  /** The value as files and flags give it; undefined if they do not. */
  given<K extends Kind>(setting: Setting<K>): ValueOf[K] | undefined {
    return this.choices.get(setting)
  }

  /** The value of a field, or the values of a section. */
  get<S extends Field | Section>(part: S): Resolved<S> {
    return this.#resolve(part) as Resolved<S>
  }

  #resolve(part: Field | Section): unknown {
    if (!isField(part))
      return Object.fromEntries(Object.entries(part).map(([name, inner]) => [name, this.#resolve(inner)]))
    return this.#resolved.getOrInsertComputed(part, () => part.resolve(this))
  }
}
