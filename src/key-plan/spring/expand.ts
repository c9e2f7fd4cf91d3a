/** Turns a YAML or `.properties` file into the keys from which Spring Cloud Consul gets the same properties. */
import { bytesOf } from '../content.ts'
import { findMistake } from '../mistakes.ts'
import { isGoodName } from '../plan.ts'
import { faultAt, type Fault } from '../problem.ts'
import { asTooDeep, checkSyntax, decode, withLf } from '../syntax.ts'
import { Refused, type SpringDocument, type SpringProperty } from './document.ts'
import type { FileContext } from './file-names.ts'
import { propertiesDocuments } from './properties-documents.ts'

export interface SpringFile extends FileContext {
  readonly value: Uint8Array
  readonly format: 'yaml' | 'properties'
}

export interface SpringKey {
  /** Relative to the prefix. */
  readonly name: string
  readonly value: Uint8Array
  readonly mistake?: Fault
  readonly spring?: SpringPlace
}

/** Where a property belongs in its repository. */
export interface SpringPlace {
  /** With the folders before it. */
  readonly application: string
  /** Empty if the property always applies. */
  readonly profile: string
  /** The file's name has the profile, not only one of its documents. */
  readonly isInProfileFile: boolean
  /** As Spring names it. */
  readonly property: string
  readonly isEmptyList?: true
}

/** The API returns an empty value as null. Spring takes that for absent, so the application's default would apply. */
const emptyPlaceholder = '${proconsul.empty:}'
const readOnlyFromFiles = /^spring\.(?:profiles\.(?:active|include|default|group)|config\.import)(?:$|[.[])/

export async function expandForSpring(file: SpringFile, prefix: string): Promise<SpringKey[] | Fault> {
  const { value, format } = file
  const decoded = decode(value)
  // Any bytes pass for Latin-1, also those of UTF-16, but text has no NUL.
  const isLatin1 = format === 'properties' && typeof decoded !== 'string' && !value.includes(0)
  const text = isLatin1 ? withLf(Array.from(value, (byte) => String.fromCharCode(byte)).join('')) : decoded
  if (typeof text !== 'string') return text
  const fault =
    format === 'yaml'
      ? ((await checkSyntax(value, format)) ?? (await findMistake(value, format)))
      : await findMistake(value, 'none')
  if (fault) return fault
  try {
    const documents =
      format === 'yaml'
        ? (await import('./yaml-documents.ts')).yamlDocuments(text)
        : propertiesDocuments(text, !isLatin1)
    return [...byProfile(documents, file.profile)].flatMap(([profile, settings]) => {
      const context = `${file.application}${profile && `,${profile}`}/`
      return [...settings.values()].flat().map((property) => ({
        name: context + pathOf(property, prefix + context),
        value: bytesOf(property.text || emptyPlaceholder),
        spring: {
          application: file.application,
          profile,
          isInProfileFile: !!file.profile,
          property: property.name,
          ...(property.isEmptyList && { isEmptyList: true as const }),
        },
        ...(readOnlyFromFiles.test(property.name) && {
          mistake: { code: 'ignored-in-keys' as const, detail: settingOf(property.name) },
        }),
      }))
    })
  } catch (error) {
    return error instanceof Refused ? faultAt(error.code, text, error.offset) : asTooDeep(error as Error)
  }
}

/** Spring binds `maxSize` and `max-size` to one setting, and takes all items of a list from one source. */
export const settingOf = (name: string): string =>
  name
    .replace(/\[\d+\].*/s, '')
    .replaceAll(/[-_]/g, '')
    .toLowerCase()

type Settings = Map<string, SpringProperty[]>

/** The empty profile stands for the properties that always apply. */
function byProfile(documents: readonly SpringDocument[], fileProfile = ''): Map<string, Settings> {
  const all = new Map<string, Settings>()
  const setByProfile = new Set<string>()
  for (const document of documents) {
    const properties = [...new Map(document.map((each) => [each.name, each])).values()]
    const own = Map.groupBy(
      properties.filter((each) => !isCondition(each)),
      ({ name }) => settingOf(name),
    )
    for (const profile of profilesOf(properties.filter(isCondition), fileProfile)) {
      const settings = all.getOrInsertComputed(profile, () => new Map())
      for (const [setting, later] of own) {
        // In a file, the later document wins. Among keys, a profile always wins, and the rest of a longer
        // list, or another spelling, would stay in effect.
        const names = new Set(later.map(({ name }) => name))
        const leavesRest = settings.get(setting)?.some(({ name }) => !names.has(name))
        const overridesProfile = profile === '' && setByProfile.has(setting)
        if (leavesRest || overridesProfile)
          throw new Refused('document-order', (later[0] as SpringProperty).offset)
        settings.set(setting, later)
        if (profile !== '') setByProfile.add(setting)
      }
    }
  }
  return all
}

export const isCondition = ({ name }: Pick<SpringProperty, 'name'>): boolean =>
  /^spring\.(?:config\.activate\.|profiles$)/.test(settingOf(name))

/** Each of them gets its own copy of the document. */
const profilesMax = 20

function profilesOf(conditions: readonly SpringProperty[], fileProfile: string): string[] {
  const profiles: string[] = []
  for (const { name, text, offset } of conditions) {
    if (settingOf(name) === 'spring.profiles') throw new Refused('legacy-profile', offset)
    for (const profile of text.split(',').map((each) => each.trim())) {
      const isPlain =
        settingOf(name) === 'spring.config.activate.onprofile' && /^[\p{L}\d_.-]+$/u.test(profile)
      const needsTwoProfiles = fileProfile !== '' && profile !== fileProfile
      if (!isPlain || needsTwoProfiles || profiles.push(profile) > profilesMax)
        throw new Refused('condition', offset)
    }
  }
  return profiles.length > 0 ? profiles : [fileProfile]
}

/** Spring reads each slash of a key as a dot, so either may separate the parts of a name. */
function pathOf({ name, offset }: SpringProperty, context: string): string {
  if (name.includes('/')) throw new Refused('slash-in-name', offset)
  if (name.startsWith('.') || !isGoodName(`${name}/`)) throw new Refused('bad-name', offset)
  const path = name.replaceAll(/\[[^[\]]*\]|\./g, (part) => (part === '.' ? '/' : part))
  // Spring removes the context wherever it occurs: `config/server/` also from `spring/cloud/config/server/git`.
  return isGoodName(`${path}/`) && !path.includes(context) ? path : name
}
