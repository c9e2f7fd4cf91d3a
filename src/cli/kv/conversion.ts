/** Turns the files of a source into the names and values of keys. */
import type { FlagTable, FlagValues } from '../../config/flags.ts'
import { bytesOf, textOf } from '../../key-plan/content.ts'
import { expand } from '../../key-plan/expand.ts'
import type { SourceEntry } from '../../key-plan/plan.ts'
import type { Problem } from '../../key-plan/problem.ts'
import { formatOf, formats, type Format } from '../../key-plan/syntax.ts'
import type { RawSource } from './directory.ts'
import { matcherOf, type Matcher } from './globs.ts'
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
  'strip-extension': { kind: 'boolean', help: "Name each key without its file's extension" },
  trim: { kind: 'boolean', help: 'Remove whitespace around text values' },
} as const satisfies FlagTable

export interface ConvertedEntry extends SourceEntry {
  readonly format: Format
  /** How many lines `-trim` removed from the start. */
  readonly trimmedLines?: number
}

export interface Converted {
  readonly entries: readonly ConvertedEntry[]
  /** Whether an excluded file would have given this name. Such a key is not pruned. */
  readonly isLeftOut: Matcher
}

export async function convert(
  source: RawSource,
  flags: FlagValues<typeof conversionFlags>,
  excludes: readonly string[] = [],
): Promise<Converted> {
  const [formatFor, isExpanded] = [await formatChooser(flags.syntax), await matcherOf('expand', flags.expand)]
  const keyName = (name: string): string =>
    flags['strip-extension'] ? name.replace(/(?<=[^/])\.[^./]+$/, '') : name
  const [entries, problems]: [ConvertedEntry[], Problem[]] = [[], []]
  let [bytes, hasExpanded] = [0, false]
  const add = (entry: ConvertedEntry): void =>
    checkSize('The source', entries.push(entry), (bytes += entry.name.length + entry.value.length))
  for (const file of source.entries) {
    const [name, format] = [keyName(file.name), file.name.endsWith('/') ? 'none' : formatFor(file.name)]
    if (isExpanded(file.name) && (format === 'json' || format === 'jsonc' || format === 'yaml')) {
      hasExpanded = true
      const found = await expand(file.value, format)
      if (!Array.isArray(found)) problems.push({ ...found, name: file.origin ?? file.name })
      else for (const { path, value } of found) add({ ...file, name: name + path, value, format: 'none' })
    } else add({ ...file, name, format, ...(flags.trim && trimmed(file.value)) })
  }
  if (problems.length > 0) throw refusalOf(problems)
  if (flags.expand && !hasExpanded)
    throw refusal(
      `-expand=${flags.expand.join(', ')} matches no JSON or YAML file; correct it, or name the format with -syntax`,
    )
  const names = new Set(source.excluded.map(keyName))
  const folders = source.excluded.filter(isExpanded).map((name) => `${keyName(name)}/`)
  // A file with secrets is often missing from a checkout. Without its extension, `*.md` would match every key.
  const stems = excludes.map(keyName).filter((stem) => !/(?:^|\/)\*+$/.test(stem))
  const isNamed = await matcherOf('exclude', stems)
  return {
    entries,
    isLeftOut: (name) =>
      names.has(name) || isNamed(name) || folders.some((folder) => name.startsWith(folder)),
  }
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
  return (name) => chosen.findLast(({ matches }) => matches(name))?.format ?? formatOf(name)
}
