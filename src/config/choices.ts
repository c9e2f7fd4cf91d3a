/** The merged values of files and flags, with their problems and warnings. */
import {
  asksNothing,
  foreignSettings,
  isHarmless,
  replacedSettings,
  type ForeignSetting,
} from './foreign-settings.ts'
import { nearest } from '../formats/nearest.ts'
import { isSecret } from './secrets.ts'
import type { Setting } from './setting.ts'
import { blocksAround, type Schema } from './settings.ts'
import {
  blocksOf,
  combine,
  expected,
  readJson,
  type Block,
  type Kind,
  type Value,
  type ValueOf,
} from './values.ts'

export class Choices {
  readonly schema: Schema
  /** Errors that prevent the agent from starting. */
  readonly problems: string[] = []
  readonly warnings: string[] = []
  /** Known settings without effect, as typed. */
  readonly withoutEffect = new Set<string>()
  /** A file could not be read, so settings that seem to be missing may be in it. */
  isIncomplete = false
  /** A cluster key or an invitation secures this agent. */
  isSecured = false
  readonly #values = new Map<Setting, Value>()
  readonly #written = new Map<string, unknown>()
  readonly #files = new WeakMap<Block, string>()

  constructor(schema: Schema) {
    this.schema = schema
  }

  get given(): ReadonlyMap<Setting, Value> {
    return this.#values
  }

  get<K extends Kind>(setting: Setting<K>): ValueOf[K] | undefined {
    return this.#values.get(setting) as ValueOf[K] | undefined
  }

  /** The last value that files give under exactly this name, which may be an older one. */
  writtenAs(name: string): unknown {
    return this.#written.get(name)
  }

  /** The file in which a block, such as a service, is defined. */
  fileOf(block: Block): string | undefined {
    return this.#files.get(block)
  }

  /** Adds the value of a flag. `key` is the name of its setting. */
  takeFlag(key: string, value: Value): void {
    const setting = this.schema.settings.get(key)
    const foreign = foreignSettings.get(key)
    if (setting) this.#keep(setting, value)
    else if (foreign) this.#judge(foreign, value, `-${foreign.flag}`)
  }

  /** Adds a parsed configuration file. `section` is the path of `json` within it. */
  takeFile(file: string, json: Block, section = ''): void {
    const { settings, olderNames, blocks } = this.schema
    // If a file contains both, the newer name wins.
    const isNewer = ([name]: [string, unknown]): number => Number(!olderNames.has(name))
    for (const [name, value] of Object.entries(json).toSorted((a, b) => isNewer(a) - isNewer(b))) {
      // Generated files often contain null for settings without a value.
      if (value === null) continue
      // Consul ignores the case of names; ours are in lower case.
      const folded = (section + name).toLowerCase()
      const key = olderNames.get(folded) ?? folded
      const setting = settings.get(key)
      const parts = (blocks.has(key) || foreignBlocks.has(key)) && blocksOf(value)
      const foreign = foreignSettings.get(key) ?? foreignAround(key, this.schema)
      this.#written.set(folded, value)
      if (setting) this.#takeJson(file, setting, value)
      else if (parts) for (const part of parts) this.takeFile(file, part, `${key}.`)
      else if (foreign) this.#judge(foreign, value, `${key} in ${file}`)
      else
        this.problems.push(
          `${file}: invalid config key ${section}${name}${suggestion(this.schema, section, name)}`,
        )
    }
  }

  #takeJson(file: string, setting: Setting, json: unknown): void {
    const { key, kind } = setting
    const value = readJson(kind, json)
    if (kind === 'blocks') for (const block of blocksOf(json) ?? []) this.#files.set(block, file)
    if (value !== undefined) this.#keep(setting, value)
    else {
      const shown = isSecret(key) ? '…' : JSON.stringify(json)
      this.problems.push(`${file}: ${key} = ${shown}: expected ${expected[kind]}`)
    }
  }

  #judge(foreign: ForeignSetting, value: unknown, typed: string): void {
    if (foreign.fate === 'moot' || asksNothing(value)) return
    if (foreign.fate === 'refused' && !isHarmless(value, foreign.harmless))
      this.problems.push(`${typed}: ${foreign.reason}`)
    else this.withoutEffect.add(typed)
  }

  #keep(setting: Setting, value: Value): void {
    this.#values.set(setting, combine(setting.kind, this.#values.get(setting), value))
  }
}

const foreignBlocks = new Set([...foreignSettings.keys()].flatMap(blocksAround))

/** A feature may declare settings inside a Consul block, such as `cache`. The block's other keys are handled like the block itself. */
function foreignAround(key: string, { blocks }: Schema): ForeignSetting | undefined {
  const block = blocksAround(key).findLast((each) => blocks.has(each) && foreignSettings.has(each))
  return block === undefined ? undefined : foreignSettings.get(block)
}

function suggestion({ settings }: Schema, section: string, name: string): string {
  const replacement = replacedSettings[section + name]
  if (replacement !== undefined) return `; ${replacement}`
  const sameFlag = [...settings.values()].find(({ entry }) => entry.flag === name.replaceAll('_', '-'))
  if (section === '' && sameFlag) return `; did you mean ${sameFlag.key}?`
  const keys = [...settings.keys(), ...foreignSettings.keys()].filter((key) => key.startsWith(section))
  const meant = nearest(
    name,
    keys.map((key) => key.slice(section.length)),
  )
  return meant === undefined ? '' : `; did you mean ${section}${meant}?`
}
