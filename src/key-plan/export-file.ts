/** Reads the output of `kv export`, or of `GET /v1/kv?recurse`. */
import { parseDurationMs } from '../base/duration.ts'
import { isExpiry } from '../domain/key-expiry.ts'
import { parseMerging } from '../formats/members.ts'
import { isLock } from './content.ts'
import type { SourceEntry } from './plan.ts'
import { faultAt, type Fault } from './problem.ts'
import { asTooDeep, checkSyntax, decode } from './syntax.ts'

/** The names of the entries are whole keys. */
export async function readExport(bytes: Uint8Array): Promise<SourceEntry[] | Fault> {
  const text = decode(bytes)
  if (typeof text !== 'string') return text
  let rows: unknown
  try {
    rows = parseMerging(text)
  } catch {
    return { ...(await checkSyntax(bytes, 'json')), code: 'not-an-export' }
  }
  if (!Array.isArray(rows)) return faultAt('not-an-export', text, 0)
  const entries = rows.map(entryOf)
  const bad = entries.findIndex((entry) => typeof entry === 'string')
  if (bad < 0) return entries as SourceEntry[]
  return import('./json.ts')
    .then(({ offsetOfItem }) => faultAt('bad-entry', text, offsetOfItem(text, bad), entries[bad] as string))
    .catch(asTooDeep)
}

/** Counts the items of the outermost list without building them, which takes 800 MB for a million. */
export function countEntries(bytes: Uint8Array, max: number): number {
  let [count, depth, isInString] = [1, 0, false]
  for (let at = 0; at < bytes.length && count <= max; at++) {
    const mark = String.fromCharCode(bytes[at] as number)
    if (mark === '\\') at++
    else if (mark === '"') isInString = !isInString
    else if (isInString) continue
    else if (mark === '[' || mark === '{') depth++
    else if (mark === ']' || mark === '}') depth--
    else if (mark === ',' && depth === 1) count++
  }
  return count
}

/** Returns the name of the wrong member, if there is one. */
function entryOf(row: unknown): SourceEntry | 'key' | 'flags' | 'value' | 'expire' {
  const members = new Map<string, unknown>(
    Object.entries(row ?? {}).map(([name, value]) => [name.toLowerCase(), value]),
  )
  const [name, flags, expire] = [
    members.get('key'),
    members.get('flags') ?? 0,
    members.get('expire') ?? undefined,
  ]
  if (typeof name !== 'string') return 'key'
  if (!areFlags(flags)) return 'flags'
  // A misspelled member would otherwise empty the key.
  const value = members.has('value') || name.endsWith('/') ? valueOf(members.get('value') ?? '') : undefined
  if (!value) return 'value'
  if (expire !== undefined && (typeof expire !== 'string' || !isExpiry(parseDurationMs(expire))))
    return 'expire'
  return {
    name,
    value,
    flags: String(flags),
    expire,
    namespace: members.get('namespace'),
    isLocked: isLock(members.get('session'), String(flags)),
  }
}

function areFlags(flags: unknown): flags is number | bigint {
  return typeof flags === 'bigint' ? flags < 2n ** 64n : Number.isSafeInteger(flags) && (flags as number) >= 0
}

function valueOf(base64: unknown): Uint8Array | undefined {
  if (typeof base64 !== 'string') return undefined
  const compact = base64.replaceAll(/\s/g, '')
  return compact.length % 4 === 0 && /^[a-z\d+/]*={0,2}$/i.test(compact)
    ? Uint8Array.fromBase64(compact)
    : undefined
}
