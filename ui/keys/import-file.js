/** Reads a file of exported keys, and decides which names they get. */
import { parseWithFlags } from '../parts/exact-flags.ts'
import { faultInJson } from './json-fault.js'

/**
 * @import { Texts } from '../parts/language.js'
 * @import { Fault } from './formats.js'
 *
 * @typedef {{ key: string, flags: string | undefined, value: string, expire?: string }} Entry with its value in Base64
 * @typedef {{ problem: keyof Texts, entry: number, key: string, found: string }} BadEntry
 */

const members = new Set(['key', 'flags', 'value', 'expire'])

/**
 * All entries, or the first thing that is wrong. Undefined if the file is not a list of keys.
 *
 * @param {string} text
 * @returns {{ entries: Entry[] } | { fault: Fault } | { bad: BadEntry } | undefined}
 */
export function readEntries(text) {
  const fault = faultInJson(text)
  if (fault) return { fault }
  /** @type {unknown} */
  const rows = parseWithFlags(text)
  if (!Array.isArray(rows) || rows.length === 0) return undefined
  /** @type {Map<string, Entry>} */
  const entries = new Map()
  for (const [place, row] of rows.entries()) {
    // Like the command, which ignores the case of members.
    const given = new Map(Object.entries(row ?? {}).map(([name, value]) => [name.toLowerCase(), value]))
    const key = given.get('key')
    const bad = (/** @type {keyof Texts} */ problem, found = '') => ({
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
    entries.set(key, { key, flags, value, ...(expire !== undefined && { expire: String(expire) }) })
  }
  return { entries: [...entries.values()] }
}

/** @param {unknown} flags @returns {flags is string} */
const areFlags = (flags) =>
  typeof flags === 'string' && /^(?:0|[1-9]\d*)$/.test(flags) && BigInt(flags) < 2n ** 64n

/** Returns the canonical form that the agent uses; undefined if the value is not Base64. @param {unknown} value */
function base64Of(value) {
  if (typeof value !== 'string') return undefined
  const text = value.replaceAll(/[\r\n]/g, '')
  return text.length % 4 === 0 && /^[a-z\d+/]*={0,2}$/i.test(text) ? btoa(atob(text)) : undefined
}

/** The folders that contain all these keys, from the root downwards. @param {readonly { key: string }[]} entries */
export function sharedFolders(entries) {
  const first = entries[0]?.key ?? ''
  const folders = [...first.matchAll(/\//g)].map(({ index }) => first.slice(0, index + 1))
  return ['', ...folders.filter((folder) => entries.every(({ key }) => key.startsWith(folder)))]
}

/**
 * The folder in the file that most likely corresponds to the open one: the same folder, or one at the same depth.
 *
 * @param {readonly Entry[]} entries
 * @param {string} folder
 */
export function likelySource(entries, folder) {
  const shared = sharedFolders(entries)
  return shared[folder.split('/').length - 1] ?? shared.at(-1) ?? ''
}

/** @param {readonly Entry[]} entries all below `source` @param {string} source @param {string} folder */
export const moved = (entries, source, folder) =>
  entries
    .map((entry) => ({ ...entry, key: folder + entry.key.slice(source.length) }))
    .filter(({ key }) => key !== '')
