/** `-expand` and `-spring`: turns files into one key for each property. */
import { expand } from '../../key-plan/expand.ts'
import type { SourceEntry } from '../../key-plan/plan.ts'
import type { Fault } from '../../key-plan/problem.ts'
import { expandForSpring, settingOf, type SpringFile, type SpringKey } from '../../key-plan/spring/expand.ts'
import { contextOfFile, endsWithProfile } from '../../key-plan/spring/file-names.ts'

export const withoutExtension = (name: string): string => name.replace(/(?<=[^/])\.[^./]+$/, '')

export interface Expanded {
  /** Below which the file's keys lie, apart from those of its documents for profiles. */
  readonly folder: string
  readonly keys: readonly SpringKey[]
}

/** Expands the files of one source. */
export class Expander {
  readonly #stems: ReadonlySet<string>
  readonly #prefix: string
  readonly #profiles: readonly string[] | undefined
  /** The file that gave each setting. */
  readonly #origins = new Map<string, string>()

  constructor(fileNames: readonly string[], prefix: string, profiles: readonly string[] | undefined) {
    this.#stems = new Set(fileNames.map(withoutExtension))
    this.#prefix = prefix
    this.#profiles = profiles?.flatMap((list) => list.split(',')).map((profile) => profile.trim())
  }

  /** `name` is the key that the whole file would have. */
  async plain(
    { value }: SourceEntry,
    name: string,
    format: 'json' | 'jsonc' | 'yaml',
  ): Promise<Expanded | Fault> {
    const found = await expand(value, format)
    if (!Array.isArray(found)) return found
    const hasProfile = format === 'yaml' && endsWithProfile(name)
    const ofFile = hasProfile && { mistake: { code: 'profile-in-name' } as const }
    return {
      folder: `${name}/`,
      keys: found.map(({ path, ...rest }) => ({ name: name + path, ...rest, ...ofFile })),
    }
  }

  async forSpring(
    { name, value, origin = name }: SourceEntry,
    format: SpringFile['format'],
  ): Promise<Expanded | Fault> {
    const context = contextOfFile(withoutExtension(name), this.#stems, this.#profiles)
    if ('unclear' in context) return { code: 'unclear-profile', detail: context.unclear }
    const keys = await expandForSpring({ ...context, value, format }, this.#prefix)
    if (!Array.isArray(keys)) return keys
    // Spring ranks its files, but keys have no rank. Two spellings of a setting would both be written.
    for (const key of keys) {
      const start = key.name.indexOf('/', context.application.length)
      const setting = key.name.slice(0, start) + settingOf(key.name.slice(start))
      const other = this.#origins.getOrInsert(setting, origin)
      if (other !== origin) return { code: 'set-twice', detail: `${key.name}, as ${other} does` }
    }
    const mistake = this.#misplaced(name)
    return {
      folder: `${[context.application, context.profile].filter(Boolean).join(',')}/`,
      keys: mistake ? keys.map((key) => ({ mistake, ...key })) : keys,
    }
  }

  /**
   * `shop/application.yml` gives `shop/application/db/url`, which shop reads as `application.db.url`. A folder
   * that becomes Spring's default prefix is no application.
   */
  #misplaced(fileName: string): Fault | undefined {
    const folder = /^(.+)\/application\.[^./]+$/.exec(fileName)?.[1]
    return folder && this.#prefix + folder !== 'config'
      ? { code: 'application-in-folder', detail: folder }
      : undefined
  }
}
