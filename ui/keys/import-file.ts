/** What an import does differently from `kv sync`: it moves keys, keeps flags that the file omits, and overwrites locked keys. */
import { bytesOf, isSame, textOf, type Steps, type StoredKey } from '../../src/key-plan/content.ts'
import { readExport } from '../../src/key-plan/export-file.ts'
import { plan, type Edit, type SourceEntry } from '../../src/key-plan/plan.ts'
import { defaultNamespace } from '../namespaces/rules.ts'
import { parseWithFlags, stringifyWithFlags } from '../parts/exact-flags.ts'
import type { TextWith } from '../texts/types.ts'
import { sharedFolders } from './folder-names.ts'
import { faultIn, formatOf, type Fault, type Format } from './formats.ts'

export type Entry = Omit<SourceEntry, 'name'> & { readonly key: string }

interface BadEntry {
  readonly problem: TextWith<'key' | 'found'>
  readonly entry: number
  readonly key: string
  readonly found: string
}

const problemsByMember = new Map<string | undefined, BadEntry['problem']>([
  ['key', 'entryWithoutKey'],
  ['flags', 'entryWithBadFlags'],
  ['value', 'entryWithBadValue'],
  ['expire', 'entryWithBadExpiry'],
  ['namespace', 'entryOfOtherNamespace'],
])

/** All entries, or something that is wrong. Undefined if the file is not a list of keys. */
export async function readImport(
  text: string,
  namespace: string = defaultNamespace,
): Promise<{ entries: Entry[] } | { fault: Fault } | { bad: BadEntry } | undefined> {
  let parsed: unknown
  try {
    parsed = parseWithFlags(text)
  } catch {
    const fault = await faultIn('json', text)
    return fault && { fault }
  }
  if (!Array.isArray(parsed) || parsed.length === 0) return undefined
  const rows: { key?: unknown; flags?: unknown; namespace?: unknown }[] = parsed.map((row) =>
    Object.fromEntries(Object.entries(row ?? {}).map(([name, value]) => [name.toLowerCase(), value])),
  )
  const bad = (at: number, problem: BadEntry['problem'], found = '') => {
    const key = rows[at]?.key
    return { bad: { problem, entry: at + 1, key: typeof key === 'string' ? key : '', found } }
  }
  const seen = new Set<string>()
  for (const [at, row] of rows.entries()) {
    if (typeof row.key !== 'string' || row.key === '' || !row.key.isWellFormed())
      return bad(at, 'entryWithoutKey')
    if (seen.has(row.key)) return bad(at, 'entryRepeated')
    const unknown = Object.keys(row).find((name) => !problemsByMember.has(name))
    if (unknown !== undefined) return bad(at, 'entryWithUnknown', unknown)
    seen.add(row.key)
  }
  // With one entry in each line, a fault's line is the number of its entry. Flags lose their quotes.
  const read = await readExport(bytesOf(`[${rows.map((row) => stringifyWithFlags(row)).join(',\n')}]`))
  if (!Array.isArray(read))
    return bad((read.line ?? 1) - 1, problemsByMember.get(read.detail) ?? 'entryWithBadFlags')
  const foreign = read.findIndex((entry) => entry.namespace && entry.namespace !== namespace)
  if (foreign >= 0) return bad(foreign, 'entryOfOtherNamespace', JSON.stringify(rows[foreign]?.namespace))
  return {
    entries: read.map(({ name: key, value, flags, expire }, at) => ({
      key,
      value,
      flags: rows[at]?.flags ? flags : undefined,
      expire,
    })),
  }
}

/** The folder in the file that most likely corresponds to the open one: the same folder, or one at the same depth. */
export function likelySource(entries: readonly Entry[], folder: string): string {
  const shared = sharedFolders(entries)
  return shared[folder.split('/').length - 1] ?? shared.at(-1) ?? ''
}

/** @param source the folder of the file that stands for `folder` */
export function* planImport(
  entries: readonly Entry[],
  stored: readonly StoredKey[],
  source: string,
  folder: string,
): Steps<{ readonly edits: readonly Edit[]; readonly unchanged: number }> {
  const options = { prefix: folder, copiesExpiry: true, allowsAnyName: true }
  const planned = yield* plan(
    entries.map((entry) => ({ ...entry, name: entry.key.slice(source.length) })),
    stored.map((each) => ({ ...each, isLocked: false })),
    options,
  )
  // An entry that only lacks the expiry does not make its key permanent.
  const edits = planned.edits.filter(
    ({ before, after }) => !isSame(before && { ...before, expire: undefined }, after),
  )
  return { edits, unchanged: planned.unchanged + planned.edits.length - edits.length }
}

export interface InvalidValue {
  readonly key: string
  readonly format: Format
  readonly fault: Fault
}

/** What the editor would report for the new value. */
export async function checkValue({
  key,
  after,
}: Pick<Edit, 'key' | 'after'>): Promise<InvalidValue | undefined> {
  const text = (after && textOf(after.value))?.replaceAll('\r\n', '\n') ?? ''
  const format = formatOf(key, text)
  const fault = format && (await faultIn(format, text))
  return format && fault && { key, format, fault }
}
