/** The merged values of files and flags, with their problems and warnings. */
import {
  asksNothing,
  foreignSettings,
  isHarmless,
  replacedSettings,
  type ForeignSetting,
} from './foreign-settings.ts'
import { nearest } from '../base/syntax/nearest.ts'
import { isSecret } from './secrets.ts'
import { olderNames, settings, type Setting, type SettingKey } from './settings.ts'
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

export type Chosen<K extends SettingKey> = ValueOf[(typeof settings)[K]['kind']]

/** The settings with this kind of value. */
export type KeyOf<K extends Kind> = {
  [Key in SettingKey]: (typeof settings)[Key]['kind'] extends K ? Key : never
}[SettingKey]

export class Choices {
  /** Errors that prevent the agent from starting. */
  readonly problems: string[] = []
  readonly warnings: string[] = []
  /** Known settings without effect, as typed. */
  readonly withoutEffect = new Set<string>()
  /** A file could not be read, so settings that seem to be missing may be in it. */
  isIncomplete = false
  readonly #values = new Map<string, Value>()
  readonly #files = new WeakMap<Block, string>()

  /** All values by the name of the setting. */
  get given(): ReadonlyMap<string, Value> {
    return this.#values
  }

  get<K extends SettingKey>(key: K): Chosen<K> | undefined {
    return this.#values.get(key) as Chosen<K> | undefined
  }

  /** The file in which a block, such as a service, is defined. */
  fileOf(block: Block): string | undefined {
    return this.#files.get(block)
  }

  /** Adds the value of a flag. `key` is the name of its setting. */
  takeFlag(key: string, value: Value): void {
    const foreign = foreignSettings.get(key)
    if (foreign) this.#judge(foreign, value, `-${foreign.flag}`)
    else this.#keep(key, value, `-${settingOf(key)?.flag}`)
  }

  /** Adds a parsed configuration file. `section` is the path of `json` within it. */
  takeFile(file: string, json: Block, section = ''): void {
    // If a file contains both, the newer name wins.
    const isNewer = ([name]: [string, unknown]): number => Number(!Object.hasOwn(olderNames, name))
    for (const [name, value] of Object.entries(json).toSorted((a, b) => isNewer(a) - isNewer(b))) {
      // Generated files often contain null for settings without a value.
      if (value === null) continue
      const key = canonical(section + name)
      const foreign = foreignSettings.get(key)
      const parts = partsOf(`${key}.`).length > 0 && blocksOf(value)
      if (foreign) this.#judge(foreign, value, `${key} in ${file}`)
      else if (settingOf(key)) this.#takeJson(file, key, value)
      else if (parts) for (const part of parts) this.takeFile(file, part, `${key}.`)
      else this.problems.push(`${file}: invalid config key ${section}${name}${suggestion(section, name)}`)
    }
  }

  #takeJson(file: string, key: string, json: unknown): void {
    const { kind } = settingOf(key) as Setting
    const value = readJson(kind, json)
    if (kind === 'blocks') for (const block of blocksOf(json) ?? []) this.#files.set(block, file)
    if (value !== undefined) this.#keep(key, value, `${key} in ${file}`)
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

  #keep(key: string, value: Value, typed: string): void {
    const { kind, idle } = settingOf(key) as Setting
    this.#values.set(key, combine(kind, this.#values.get(key), value))
    if (idle && !asksNothing(value)) this.withoutEffect.add(typed)
  }
}

function settingOf(key: string): Setting | undefined {
  return Object.hasOwn(settings, key) ? settings[key as SettingKey] : undefined
}

const allKeys = [...Object.keys(settings), ...foreignSettings.keys()]

/** Consul ignores the case of names; ours are in lower case. */
function canonical(key: string): string {
  const folded = key.toLowerCase()
  return Object.hasOwn(olderNames, folded) ? (olderNames[folded] as string) : folded
}

function partsOf(section: string): string[] {
  return allKeys.filter((key) => key.startsWith(section)).map((key) => key.slice(section.length))
}

function suggestion(section: string, name: string): string {
  const replacement = replacedSettings[section + name]
  if (replacement !== undefined) return `; ${replacement}`
  const sameFlag = Object.entries<Setting>(settings).find(
    ([, { flag }]) => flag === name.replaceAll('_', '-'),
  )
  if (section === '' && sameFlag) return `; did you mean ${sameFlag[0]}?`
  const meant = nearest(name, partsOf(section))
  return meant === undefined ? '' : `; did you mean ${section}${meant}?`
}
