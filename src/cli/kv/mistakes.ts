/** Finds the likely mistakes of a plan. Most are warnings, unless `-strict` is set. */
import { findMistake, isBlank } from '../../key-plan/mistakes.ts'
import type { Edit } from '../../key-plan/plan.ts'
import type { Fault, Problem, ProblemCode } from '../../key-plan/problem.ts'
import { isProperties, problemIn, type Converted, type ConvertedEntry } from './conversion.ts'
import { excluderOf, type Matcher } from './globs.ts'

/** With these, an application gets other values than the source means, or none. Only `-allow` lets them pass. */
export const certainMistakes: readonly ProblemCode[] = [
  'conflict-marker',
  'merged-documents',
  'other-rank',
  'leftover-item',
  'duplicate-setting',
]

/** Like the syntax check, it looks only at values that will be written. */
export async function mistakesInValues(
  edits: readonly Edit[],
  entries: ReadonlyMap<string, ConvertedEntry>,
  isDirectory: boolean,
): Promise<Problem[]> {
  const mistakes = new Map<string, Problem>()
  for (const { key, before } of edits) {
    const entry = entries.get(key)
    if (!entry) continue
    const { value, format, fileName, isProperty } = entry
    // A redirection leaves an empty file when its command fails, and that is valid YAML.
    const emptiesValue = isDirectory && !isProperty && before && isBlank(value) && !isBlank(before.value)
    const faults: readonly (Fault | undefined)[] = [
      emptiesValue ? { code: 'empty-file' } : entry.mistake,
      await findMistake(value, format, fileName),
      await mergedBySpring(entry),
    ]
    for (const fault of faults)
      if (fault) mistakes.set(JSON.stringify([fileName, fault]), problemIn(entry, fault))
  }
  return [...mistakes.values()]
}

async function mergedBySpring({
  value,
  format,
  fileName,
  isProperty,
}: ConvertedEntry): Promise<Fault | undefined> {
  if (isProperty || (format !== 'yaml' && !isProperties(fileName))) return undefined
  const { mergedDocuments } = await import('../../key-plan/spring/merged-documents.ts')
  return mergedDocuments(value, format === 'yaml' ? format : 'properties')
}

/** Empty files that are expanded, and whose keys would be pruned. */
export function emptiedFolders({ emptyFiles }: Converted, deleted: readonly string[]): Problem[] {
  return emptyFiles
    .filter(({ folder }) => deleted.some((name) => name.startsWith(folder)))
    .map(({ origin }) => ({ code: 'empty-file', name: origin }))
}

/**
 * A mistyped `-exclude` protects nothing. The name of a missing file counts as a match if it keeps keys from
 * being pruned, but not if another file overwrites them all the same. Otherwise `db.password` would pass for
 * a missing file `db` because it keeps `db/pool`, while `db/password` is overwritten.
 */
export function idleExcludes(
  globs: readonly string[],
  { entries, protectorOf }: Converted,
  excluded: readonly string[],
  stored: readonly string[],
): Problem[] {
  const inSource = new Set(entries.map(({ name }) => name))
  const onlyStored = stored.filter((name) => !inSource.has(name))
  const names = [...excluded, ...inSource, ...onlyStored]
  const namesMissingFile = (protects: Matcher): boolean =>
    onlyStored.some(protects) && !inSource.values().some(protects)
  return globs
    .filter((glob) => !names.some(excluderOf([glob])) && !namesMissingFile(protectorOf([glob])))
    .map((glob) => ({ code: 'no-match', name: `-exclude=${glob}` }))
}

/** Without `-prune`, a list that became shorter keeps its last items, and Spring goes on reading them. */
export function leftoverItems(
  entries: ReadonlyMap<string, ConvertedEntry>,
  stored: readonly string[],
): Problem[] {
  const listOf = (key: string): string => key.replace(/\[\d+\].*/s, '')
  const lists = new Set(entries.keys().map(listOf))
  return stored
    .filter((key) => !entries.has(key) && lists.has(listOf(key)))
    .map((name) => ({ code: 'leftover-item', name }))
}
