/** Reads a file of exported keys, and decides which names they get. */
import { parseWithFlags } from '../parts/exact-flags.ts'
import type { TextWith } from '../texts/types.ts'
import { faultInJson } from './json-fault.ts'
import type { Fault } from './formats.ts'

export interface Entry {
  readonly key: string
  readonly flags: string | undefined
  /** In Base64. */
  readonly value: string
  readonly expire?: string
}

interface BadEntry {
  readonly problem: TextWith<'key' | 'found'>
  readonly entry: number
  readonly key: string
  readonly found: string
}

const members = new Set(['key', 'flags', 'value', 'expire'])

/** All entries, or the first thing that is wrong. Undefined if the file is not a list of keys. */
export function readEntries(
  text: string,
): { entries: Entry[] } | { fault: Fault } | { bad: BadEntry } | undefined {
  const fault = faultInJson(text)
  if (fault) return { fault }
  const rows = parseWithFlags(text)
  if (!Array.isArray(rows) || rows.length === 0) return undefined
  const entries: Map<string, Entry> = new Map()
  for (const [place, row] of rows.entries()) {
    // Like the command, which ignores the case of members.
    const given = new Map(Object.entries(row ?? {}).map(([name, value]) => [name.toLowerCase(), value]))
    const key = given.get('key')
    const bad = (problem: BadEntry['problem'], found = '') => ({
      bad: { problem, entry: place + 1, key: typeof key === 'string' ? key : '', found },
    })
    if (typeof key !== 'string' || key === '' || !key.isWellFormed()) return bad('entryWithoutKey')
    if (entries.has(key)) return bad('entryRepeated')
    const unknown = [...given.keys()].find((name) => !members.has(name))
    if (unknown !== undefined) return bad('entryWithUnknown', unknown)
    const flags = given.get('flags') ?? undefined
    if (flags !== undefined && !areFlags(flags)) return bad('entryWithBadFlags')
    const value = given.has('value') || key.endsWith('/') ? base64Of(given.get('value') ?? '') : undefined
    if (value === undefined) return bad('entryWithBadValue')
    // The agent validates the duration.
    const expire = given.get('expire') ?? undefined
    entries.set(key, {
      key,
      flags,
      value,
      ...(expire !== undefined && { expire: typeof expire === 'string' ? expire : JSON.stringify(expire) }),
    })
  }
  return { entries: [...entries.values()] }
}

const areFlags = (flags: unknown): flags is string =>
  typeof flags === 'string' && /^(?:0|[1-9]\d*)$/.test(flags) && BigInt(flags) < 2n ** 64n

/** Returns the canonical form that the agent uses; undefined if the value is not Base64. */
function base64Of(value: unknown): string | undefined {
  if (typeof value !== 'string') return undefined
  const text = value.replaceAll(/[\r\n]/g, '')
  return text.length % 4 === 0 && /^[a-z\d+/]*={0,2}$/i.test(text) ? btoa(atob(text)) : undefined
}

/** The folders that contain all these keys, from the root downwards. */
export function sharedFolders(entries: readonly { key: string }[]): string[] {
  const first = entries[0]?.key ?? ''
  const folders = [...first.matchAll(/\//g)].map(({ index }) => first.slice(0, index + 1))
  return ['', ...folders.filter((folder) => entries.every(({ key }) => key.startsWith(folder)))]
}

/** The folder in the file that most likely corresponds to the open one: the same folder, or one at the same depth. */
export function likelySource(entries: readonly Entry[], folder: string): string {
  const shared = sharedFolders(entries)
  return shared[folder.split('/').length - 1] ?? shared.at(-1) ?? ''
}

/** @param entries all below `source` */
export const moved = (entries: readonly Entry[], source: string, folder: string): Entry[] =>
  entries
    .map((entry) => ({ ...entry, key: folder + entry.key.slice(source.length) }))
    .filter(({ key }) => key !== '')
