/** Turns the files of a source into the names and values of keys. */
import type { FlagTable, FlagValues } from '../../config/flags.ts'
import { bytesOf, textOf } from '../../key-plan/content.ts'
import { isBlank } from '../../key-plan/mistakes.ts'
import type { SourceEntry } from '../../key-plan/plan.ts'
import type { Fault, Problem } from '../../key-plan/problem.ts'
import type { SpringPlace } from '../../key-plan/spring/expand.ts'
import { namesByFile } from '../../key-plan/spring/file-names.ts'
import { formatOf, formats, type Format } from '../../key-plan/syntax.ts'
import type { RawSource } from './directory.ts'
import { Expander, withoutExtension, type Expanded } from './expansion.ts'
import { excluderOf, matcherOf, type Matcher } from './globs.ts'
import { checkSize } from './limits.ts'
import { refusalOf } from './problems.ts'
import { refusal } from './report.ts'

export const conversionFlags = {
  syntax: {
    kind: 'list',
    value: 'GLOB=FORMAT',
    help: 'Check these files as json, jsonc, yaml, toml, xml or none; repeatable',
  },
  expand: {
    kind: 'list',
    value: 'GLOB',
    help: 'Write one key for each property of these JSON and YAML files; repeatable',
  },
  spring: {
    kind: 'boolean',
    help: 'Expand YAML and .properties files, or those of -expand, as Spring reads them',
  },
  profiles: {
    kind: 'list',
    value: 'NAMES',
    help: 'With -spring, the profiles that file names end with, such as eu,prod',
  },
  'strip-extension': { kind: 'boolean', help: "Name each key without its file's extension" },
  trim: { kind: 'boolean', help: 'Remove whitespace around text values' },
} as const satisfies FlagTable

type Flags = FlagValues<typeof conversionFlags> & { readonly exclude?: readonly string[] }

export interface ConvertedEntry extends SourceEntry {
  /** Its name in the source. */
  readonly fileName: string
  readonly format: Format
  /** How many lines `-trim` removed from the start. */
  readonly trimmedLines?: number
  /** It comes from an expanded file. */
  readonly isProperty?: boolean
  readonly mistake?: Fault
  readonly spring?: SpringPlace
}

export function problemIn({ name, origin = name, trimmedLines = 0 }: ConvertedEntry, fault: Fault): Problem {
  return { ...fault, name: origin, line: fault.line && fault.line + trimmedLines }
}

export interface Converted {
  readonly entries: readonly ConvertedEntry[]
  /** Those among the expanded files. */
  readonly emptyFiles: readonly { readonly origin: string; readonly folder: string }[]
  /** In the patterns of `-expand` and `-syntax`. */
  readonly mistakes: readonly Problem[]
  /** Whether an excluded file would have given this name. Such a key is not pruned. */
  readonly isLeftOut: Matcher
  /** Matches the keys of the files that these patterns name, whether or not the files exist. */
  readonly protectorOf: (excludes: readonly string[]) => Matcher
}

export async function convert(source: RawSource, flags: Flags, prefix: string): Promise<Converted> {
  if (flags.profiles && !flags.spring) throw refusal('-profiles needs -spring')
  const rules = await rulesOf(flags)
  const fileNames = [...source.entries.map(({ name }) => name), ...source.excluded]
  const expander = new Expander(fileNames.filter(rules.expandsAs), prefix, flags.profiles)
  const [entries, problems]: [ConvertedEntry[], Problem[]] = [[], []]
  const emptyFiles: Converted['emptyFiles'][number][] = []
  let bytes = 0
  const add = (entry: ConvertedEntry): void =>
    checkSize('The source', entries.push(entry), (bytes += entry.name.length + entry.value.length))
  for (const file of source.entries) {
    const { name: fileName, origin = fileName } = file
    const found = await expandFile(file, rules, expander, flags)
    if (!found) add(wholeFile(file, rules, flags))
    else if ('code' in found) problems.push({ ...found, name: origin })
    else if (isBlank(file.value)) emptyFiles.push({ origin, folder: found.folder })
    else for (const key of found.keys) add({ ...file, ...key, fileName, format: 'none', isProperty: true })
  }
  if (problems.length > 0) throw refusalOf(problems)
  if ((flags.expand || flags.spring) && !source.entries.some(({ name }) => rules.expandsAs(name)))
    throw refusal(
      `${flags.expand ? `-expand=${flags.expand.join(', ')}` : '-spring'} matches no ${flags.spring ? '.properties' : 'JSON'} or YAML file; correct it, or name the format with -syntax`,
    )
  return {
    entries,
    emptyFiles,
    mistakes: await idlePatterns(fileNames, flags),
    ...protection(source, rules, flags),
  }
}

/** What the flags say about a file's name. */
interface Rules {
  readonly formatFor: (name: string) => Format
  readonly isChosen: Matcher
  /** Undefined if the file stays whole. */
  readonly expandsAs: (name: string) => 'json' | 'jsonc' | 'yaml' | 'properties' | undefined
  readonly keyName: (name: string) => string
}

export const isProperties = (name: string): boolean => /\.properties$/i.test(name)

async function rulesOf(flags: Flags): Promise<Rules> {
  const formatFor = await formatChooser(flags.syntax)
  const isForSpring = (name: string): boolean =>
    !!flags.spring && (formatFor(name) === 'yaml' || isProperties(name))
  const isChosen = flags.expand ? await matcherOf('expand', flags.expand) : isForSpring
  return {
    formatFor,
    isChosen,
    expandsAs(name) {
      if (!isChosen(name)) return undefined
      const format = formatFor(name)
      if (format === 'json' || format === 'jsonc' || format === 'yaml') return format
      return isForSpring(name) ? 'properties' : undefined
    },
    keyName: (name) =>
      flags['strip-extension'] || (isChosen(name) && isForSpring(name)) ? withoutExtension(name) : name,
  }
}

function expandFile(
  file: SourceEntry,
  rules: Rules,
  expander: Expander,
  { spring }: Flags,
): Promise<Expanded | Fault> | undefined {
  const format = rules.expandsAs(file.name)
  if (format === 'properties' || (format === 'yaml' && spring)) return expander.forSpring(file, format)
  return format && expander.plain(file, rules.keyName(file.name), format)
}

function wholeFile(
  file: SourceEntry,
  { keyName, formatFor, isChosen }: Rules,
  { trim }: Flags,
): ConvertedEntry {
  const { name, value } = file
  return {
    ...file,
    name: keyName(name),
    fileName: name,
    format: formatFor(name),
    ...(trim && trimmed(value)),
    ...(isChosen(name) && isProperties(name) && { mistake: { code: 'not-expanded' } }),
  }
}

function protection(
  { excluded }: RawSource,
  { keyName, isChosen }: Rules,
  flags: Flags,
): Pick<Converted, 'isLeftOut' | 'protectorOf'> {
  const byFile = (matches: Matcher): Matcher =>
    flags.spring ? (name) => namesByFile(name).some(matches) : matches
  const names = new Set(excluded.map(keyName))
  const folders = excluded.filter(isChosen).map((name) => `${keyName(name)}/`)
  const isFromExcluded = byFile(
    (name) => names.has(name) || folders.some((folder) => name.startsWith(folder)),
  )
  // A file with secrets is often missing from a checkout, and its keys must stay all the same.
  const protectorOf = (excludes: readonly string[] = []): Matcher =>
    byFile(excluderOf(excludes, flags['strip-extension'] || flags.spring))
  const isNamed = protectorOf(flags.exclude)
  return { isLeftOut: (name) => isFromExcluded(name) || isNamed(name), protectorOf }
}

async function idlePatterns(fileNames: readonly string[], flags: Flags): Promise<Problem[]> {
  const idle: Problem[] = []
  for (const flag of ['expand', 'syntax'] as const) {
    for (const rule of flags[flag] ?? []) {
      const matches = await matcherOf(flag, [flag === 'syntax' ? rule.replace(/=\w+$/, '') : rule])
      if (!fileNames.some(matches)) idle.push({ code: 'no-match', name: `-${flag}=${rule}` })
    }
  }
  return idle
}

function trimmed(value: Uint8Array): Pick<ConvertedEntry, 'value' | 'trimmedLines'> {
  const text = textOf(value)
  if (text === undefined) return { value }
  const start = text.slice(0, text.length - text.trimStart().length)
  return { value: bytesOf(text.trim()), trimmedLines: start.split('\n').length - 1 }
}

/** The last matching rule counts. */
async function formatChooser(rules: readonly string[] = []): Promise<(name: string) => Format> {
  const chosen: { readonly matches: Matcher; readonly format: Format }[] = []
  for (const rule of rules) {
    const format = formats.find((each) => rule.endsWith(`=${each}`))
    if (!format)
      throw refusal(`Invalid -syntax=${rule}; write GLOB=FORMAT, with one of ${formats.join(', ')}`)
    chosen.push({ matches: await matcherOf('syntax', [rule.slice(0, -format.length - 1)]), format })
  }
  return (name) =>
    name.endsWith('/') ? 'none' : (chosen.findLast(({ matches }) => matches(name))?.format ?? formatOf(name))
}
